// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/batch_tables.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace sluice::sql {
namespace {

constexpr std::size_t kSnapshotsPerTransaction = 128;
constexpr std::size_t kUpcomingTablesMax = 1024;  // their definitions stay in memory

std::optional<UpcomingTable> upcoming_table(std::string_view header, MirrorTarget& target, bool apply_truncates) {
  try {
    const cdc::TableInfo info = cdc::TableInfo::decode(header);
    const TargetName name = target.name_of({.schema = info.schema, .table = info.name});
    std::string key = apply_truncates && info.markers ? name.label() : mirror::separate_key(name, info);
    return UpcomingTable{.target = name, .key = std::move(key), .id = info.id};
  } catch (const RecordError&) {
    return std::nullopt;
  }
}

}  // namespace

std::uint32_t end_of_transaction(const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  std::size_t snapshots = 0;
  for (std::uint32_t i = begin + 1; i < end; ++i) {
    // Only the marker that begins a snapshot has a payload.
    if (batch[i].is_tombstone() || header_or_empty(batch[i], cdc::kMarkerHeader).empty()) continue;
    if (++snapshots >= kSnapshotsPerTransaction && batch[i].offset() != batch[i - 1].offset()) return i;
  }
  return end;
}

BatchTables::BatchTables(const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  for (std::uint32_t i = begin; i < end; ++i) {
    const std::string_view text = header_or_empty(batch[i], cdc::kTableHeader);
    if (text.empty()) continue;
    Header& header = add(text);
    const cdc::Marker::Kind marker = cdc::Marker::of(batch[i]).kind;
    header.has_marker = header.has_marker || marker != cdc::Marker::Kind::kNone;
    header.begins = header.begins || marker == cdc::Marker::Kind::kBegin;
  }
}

BatchTables::BatchTables(const BlockBatch& batch) {
  for (const BlockRows& rows : batch) {
    for (const blocks::Block& part : rows.block.parts()) {
      for (const blocks::HeaderPattern& header : part.shape().headers) {
        if (header.name == cdc::kTableHeader && header.value.size() == 1) add(header.value[0].text);
      }
    }
  }
}

BatchTables::Header& BatchTables::add(std::string_view text) {
  if (!headers_.empty() && headers_.back().text == text) return headers_.back();
  const auto [index, is_new] = indexes_.try_emplace(text, headers_.size());
  if (is_new) headers_.push_back({.text = text});
  return headers_[index->second];
}

std::vector<UpcomingTable> BatchTables::resolve(MirrorTarget& target, bool apply_truncates,
                                                const std::vector<std::string>& held_keys) const {
  std::vector<UpcomingTable> tables;
  for (const Header& header : headers_) {
    std::optional<UpcomingTable> table = upcoming_table(header.text, target, apply_truncates);
    if (!table || std::ranges::count(held_keys, table->key) > 0) continue;
    table->has_marker = header.has_marker;
    table->begins = header.begins;
    tables.push_back(*std::move(table));
    if (tables.size() == kUpcomingTablesMax) break;
  }
  return tables;
}

}  // namespace sluice::sql
