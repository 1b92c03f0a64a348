// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/moved_row.hpp"

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice::sql {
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

Record MovedRow::next(const Batch& batch, std::uint32_t& index, std::uint32_t end) {
  const Record first = batch[index];
  if (header_or_empty(first, cdc::kNewKeyHeader).empty() || !header_or_empty(first, cdc::kColumnsHeader).empty()) return first;
  std::uint32_t second = index + 1;
  if (second < end && batch[second].is_tombstone()) ++second;
  if (second >= end || !is_partial_key_change(first, batch[second])) return first;
  index = second;
  abi_ = batch[second].abi();
  headers_.assign(abi_.headers, abi_.headers + abi_.header_count);
  headers_.push_back({.name = abi_text(cdc::kMovedFromHeader), .value = first.abi().key});
  abi_.headers = headers_.data();
  ++abi_.header_count;
  return Record(abi_);
}

}  // namespace sluice::sql
