// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_reads.hpp"

#include <cstdint>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kGroupRelationsMax = 32;  // a group keeps the locks on all its indexes
constexpr std::uint64_t kGroupBytesAim = 2U << 20U;

// Statistics can be missing, so this measures the files, which needs the tables' locks. Values in TOAST are usually compressed.
std::map<Oid, std::uint64_t> estimate_bytes(Connection& sql, const std::set<Oid>& locked) {
  const Rows rows = sql.query(R"(
      SELECT t, (SELECT coalesce(sum(pg_relation_size(oid) + 4 * coalesce(pg_relation_size(nullif(reltoastrelid, 0)), 0)), 0)
                 FROM pg_class WHERE oid = ANY (t || ARRAY(SELECT relid::oid FROM pg_partition_tree(t))))
      FROM unnest($1::oid[]) t)",
                              {fmt::format("{{{}}}", fmt::join(locked, ","))});
  std::map<Oid, std::uint64_t> bytes;
  for (int i = 0; i < rows.size(); ++i) bytes[static_cast<Oid>(rows.number(i, 0))] = rows.number(i, 1);
  return bytes;
}

}  // namespace

TableReads::TableReads(const CdcConfig& config, const Context& context, Connection& sql,
                       std::vector<std::shared_ptr<const TableDefinition>> tables, const std::set<Oid>& locked, std::int64_t jobs)
    : config_(config), context_(context), sql_(sql), jobs_(jobs), tables_(std::move(tables)) {
  form_groups(locked);
}

void TableReads::form_groups(const std::set<Oid>& locked) {
  const auto sizes = tables_.size() > 1 ? estimate_bytes(sql_, locked) : std::map<Oid, std::uint64_t>();
  std::size_t relations = 0;
  for (const auto& table : tables_) {
    const auto size = sizes.find(table->name.oid);
    const std::uint64_t bytes = size != sizes.end() ? size->second : ReadAhead::kGroupBytesMax + 1;
    const std::size_t own_relations = 1 + table->partition_oids().size();
    if (groups_.empty() || relations + own_relations > kGroupRelationsMax || groups_.back().bytes + bytes > kGroupBytesAim) {
      groups_.push_back({.tables = TableSpan(&table, 1), .bytes = bytes});
      relations = own_relations;
      continue;
    }
    TableGroup& group = groups_.back();
    group = {.tables = TableSpan(group.tables.data(), group.tables.size() + 1), .bytes = group.bytes + bytes};
    relations += own_relations;
  }
}

void TableReads::open(const TableDefinition& table, const Key& after, bool allows_typed_cells) {
  if (!ahead_) ahead_.emplace(config_, context_, sql_, groups_, jobs_, allows_typed_cells);
  if (unopened_.empty()) {
    unopened_ = groups_.at(next_group_).tables;
    buffered_ = ahead_->take(next_group_++);
    reads_singly_ = false;
  }
  // The rows that come next would be another table's.
  if (is_in_table_ || unopened_.front().get() != &table)
    throw ConnectorError("postgres.snapshot", "the read of the previous table has not ended");
  const TableSpan rest = std::exchange(unopened_, unopened_.subspan(1));
  if (!buffered_ && !copies_ && !reads_singly_ && rest.size() > 1) {
    try {
      copies_.emplace(sql_, config_.publication, rest, after, allows_typed_cells);
    } catch (const ConnectorError&) {
      if (const auto status = PQtransactionStatus(sql_.get()); status != PQTRANS_INTRANS && status != PQTRANS_INERROR) throw;
      sql_.query(kLeaveSavepoint);
      reads_singly_ = true;  // to find the table that is at fault
    }
  }
  if (!buffered_ && !copies_) copies_.emplace(sql_, config_.publication, rest.first(1), after, allows_typed_cells);
  is_in_table_ = true;
}

bool TableReads::next(Tuple& row) {
  try {
    if (buffered_ ? buffered_->next(row) : copies_->next(row)) return true;
  } catch (const SqlError&) {
    is_in_table_ = false;
    copies_.reset();
    throw;
  }
  is_in_table_ = false;
  if (copies_ && copies_->has_ended()) copies_.reset();
  return false;
}

}  // namespace sluice::postgres
