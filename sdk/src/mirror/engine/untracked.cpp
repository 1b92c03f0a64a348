// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/untracked.hpp>

#include <fmt/format.h>

#include <sluice/change/columns_header.hpp>
#include <sluice/change/fingerprint.hpp>

namespace sluice::mirror {
namespace {

// The headers' text depends on Connect's header converter, so the two halves are matched by their WAL position.
bool is_partial_key_change(const Record& first, const Record& second) {
  if (!first.has_key() || header_or_empty(second, cdc::kOldKeyHeader).empty()) return false;
  ChangeEventReader first_reader("", KeyChanges::kDeleteAndInsert);
  ChangeEventReader second_reader("", KeyChanges::kDeleteAndInsert);
  try {
    const ChangeEvent* const removal = first_reader.read(first);
    const ChangeEvent* const insert = second_reader.read(second);
    if (removal == nullptr || insert == nullptr || removal->operation != ChangeOperation::kDelete || !insert->is_partial) return false;
    const auto lsn = removal->envelope["source"]["lsn"].as_int64();
    return lsn && lsn == insert->envelope["source"]["lsn"].as_int64() && removal->table == insert->table;
  } catch (const RecordError&) {
    return false;  // the sink rejects that record alone
  }
}

}  // namespace

Record UntrackedEvents::take(const Batch& batch, std::uint32_t& index, std::uint32_t end) {
  const Record first = batch[index++];
  if (header_or_empty(first, cdc::kNewKeyHeader).empty() || !header_or_empty(first, cdc::kColumnsHeader).empty()) return first;
  const std::uint32_t second = index < end && batch[index].is_tombstone() ? index + 1 : index;
  if (second >= end || !is_partial_key_change(first, batch[second])) return first;
  index = second + 1;
  joined_ = batch[second].abi();
  joined_headers_.assign(joined_.headers, joined_.headers + joined_.header_count);
  joined_headers_.push_back({.name = abi_text(cdc::kMovedFromHeader), .value = first.abi().key});
  joined_.headers = joined_headers_.data();
  ++joined_.header_count;
  return Record(joined_);
}

RowChange* UntrackedEvents::with_source(RowChange* change, const cdc::TableInfo* info) {
  if (change == nullptr) return nullptr;
  change->source = info;
  change->row_may_be_missing = info != nullptr && info->phase != cdc::Phase::kStreaming;
  return change;
}

std::string_view UntrackedEvents::signature(const Record& record, const RowChange& change) {
  std::string_view columns = change.source_columns;
  std::string_view basis = "schema";
  if (columns.empty()) {
    columns = header_or_empty(record, cdc::kRowSchemaHeader);
    basis = "checksum";
  }
  if (columns.empty()) {
    const JsonValue event = change.undescribed_event;
    // A format that omits nulls shows only some of the names.
    if (event["after"].kind() != JsonKind::kObject || (!event["before"].is_null() && !event["transaction"].is_null())) return {};
    names_.clear();
    for (const JsonValue member : event["after"]) {
      if (!derived_.is_listed(change, member.key())) names_.append(member.key()).push_back('\0');
    }
    columns = names_;
    basis = change.derived.empty() ? "names" : "own names";
  }
  if (columns != columns_ || signature_.empty()) {
    columns_ = columns;
    signature_ =
        fmt::format("{}:{:x}", basis, cdc::Fingerprint().add(basis == "schema" ? cdc::short_columns_header(columns) : columns_).value());
  }
  return signature_;
}

}  // namespace sluice::mirror
