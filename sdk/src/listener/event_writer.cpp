// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <vector>

#include <sluice/listener/source.hpp>

namespace sluice::listeners {
namespace {

// The log's limit, less space for the headers of a dead letter.
constexpr std::size_t kWholeEventBytesMax = (std::size_t{8} << 20) - (std::size_t{64} << 10);
constexpr std::size_t kEventPartBytes = std::size_t{4} << 20;

bool needs_parts(const SourceRecord& record) {
  std::size_t size = record.key.value_or("").size() + record.payload.value_or("").size();
  for (const Header& header : record.headers) size += header.name().size() + header.value().size();
  return size > kWholeEventBytesMax && !record.payload.value_or("").empty();
}

}  // namespace

AppendResult EventWriter::append(const SourceRecord& record) {
  return needs_parts(record) ? reject_in_parts(record, "the event is too large for the log") : writer_.append(record);
}

AppendResult EventWriter::reject(const SourceRecord& record, std::string_view reason) {
  return needs_parts(record) ? reject_in_parts(record, reason) : writer_.reject(record, reason);
}

AppendResult EventWriter::reject_in_parts(SourceRecord record, std::string_view reason) {
  const std::string_view payload = record.payload.value_or("");
  const std::size_t parts = (payload.size() + kEventPartBytes - 1) / kEventPartBytes;
  const std::span<const Header> own_headers = record.headers;
  record.format = Format::kRaw;  // a part may end inside a character
  for (; parts_taken_ < parts; ++parts_taken_) {
    const std::string part = fmt::format("{}/{}", parts_taken_ + 1, parts);
    std::vector<Header> headers(own_headers.begin(), own_headers.end());
    headers.emplace_back("listener.part", part);
    record.headers = headers;
    record.payload = payload.substr(parts_taken_ * kEventPartBytes, kEventPartBytes);
    const std::string text = fmt::format("{}; this is part {} of its {} bytes", reason, part, payload.size());
    if (writer_.reject(record, text) == AppendResult::kFull) return AppendResult::kFull;
  }
  parts_taken_ = 0;
  return AppendResult::kOk;
}

}  // namespace sluice::listeners
