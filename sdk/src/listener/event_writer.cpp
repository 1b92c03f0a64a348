// SPDX-License-Identifier: Apache-2.0
#include <vector>

#include <sluice/listener/source.hpp>
#include <sluice/record_parts.hpp>

namespace sluice::listeners {
namespace {

bool needs_parts(const SourceRecord& record) {
  std::size_t size = record.key.value_or("").size() + record.payload.value_or("").size();
  for (const Header& header : record.headers) size += header.name().size() + header.value().size();
  return size > kWholeRecordBytesMax && !record.payload.value_or("").empty();
}

}  // namespace

AppendResult EventWriter::append(const SourceRecord& record) {
  return needs_parts(record) ? reject_in_parts(record, "the event is too large for the log") : writer_.append(record);
}

AppendResult EventWriter::reject(const SourceRecord& record, std::string_view reason) {
  return needs_parts(record) ? reject_in_parts(record, reason) : writer_.reject(record, reason);
}

AppendResult EventWriter::reject_in_parts(SourceRecord record, std::string_view reason) {
  const std::vector<RecordPart> parts = split_into_parts(record.payload.value_or(""), reason);
  const std::span<const Header> own_headers = record.headers;
  record.format = Format::kRaw;
  for (; parts_taken_ < parts.size(); ++parts_taken_) {
    const RecordPart& part = parts[parts_taken_];
    std::vector<Header> headers(own_headers.begin(), own_headers.end());
    headers.emplace_back(kRecordPartHeader, part.number);
    record.headers = headers;
    record.payload = part.payload;
    if (writer_.reject(record, part.reason) == AppendResult::kFull) return AppendResult::kFull;
  }
  parts_taken_ = 0;
  return AppendResult::kOk;
}

}  // namespace sluice::listeners
