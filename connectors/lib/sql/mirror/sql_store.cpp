// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/sql_store.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kQueueRowBytes = 1U << 20U;

}  // namespace

std::string SqlStore::where(std::string_view column, const std::string& name) const {
  return fmt::format("WHERE connector = {} AND {} = {}", connector_, column, sql_.literal(name));
}

void SqlStore::begin() {
  if (!std::exchange(has_begun_, false)) sql_.query("BEGIN");
  sql_.start_transaction();
  locked_.clear();
}

void SqlStore::commit(const std::optional<Progress>& progress) {
  tracking_.marks.before_commit();
  if (MirrorTarget* const target = sql_.mirror()) target->before_commit();
  if (progress) return offsets_->commit(sql_, *progress);
  sql_.query("COMMIT");
}

std::string SqlStore::lock_table(const std::string& key) {
  return locked_[key] = tracking_.tables.lock(key, "{}");
}

void SqlStore::save_table(const std::string& key, const std::optional<std::string>& state) {
  state ? tracking_.tables.update(key, *state) : tracking_.tables.set(key, std::nullopt);
  tracking_.follow(TrackedTable::decode(locked_.at(key)), TrackedTable::decode(state.value_or("{}")));
}

std::vector<SqlStore::TableRow> SqlStore::list_tables(const std::string& id) {
  const std::string pattern = sql_.literal(id.empty() ? "%" : fmt::format("%\"{}\"%", id));
  std::vector<TableRow> tables;
  for (const auto& row : sql_.query(
           fmt::format("SELECT target, state FROM {} WHERE connector = {} AND CONCAT(state) LIKE {}", kTablesTable, connector_, pattern))) {
    tables.push_back({.key = row[0], .state = row[1]});
  }
  return tables;
}

Session::Rows SqlStore::writer_rows(const std::string& label) {
  return sql_.query(fmt::format("SELECT target, state, connector FROM {} WHERE target = {} OR POSITION({} IN target) = 1", kTablesTable,
                                sql_.literal(label), sql_.literal(label + " from ")));
}

std::vector<SqlStore::TableRow> SqlStore::list_writers(const std::string& label) {
  std::vector<TableRow> tables;
  for (const auto& row : writer_rows(label))
    tables.push_back({.key = row[0], .state = row[1], .is_own = row[2] == tracking_.context.connector_key()});
  return tables;
}

bool SqlStore::release_dropped(const TargetName& target) {
  Session::Rows owners = SourceRow::list_all(sql_);
  std::erase_if(owners, [&](const auto& row) { return SourceRow::decode(row[0], row[1]).target != target.label(); });
  for (const auto& row : writer_rows(target.label())) {
    const TrackedTable table = TrackedTable::decode(row[1]);
    if (table.target != target || table.retired || table.refused) continue;
    if (!table.held.empty()) return false;  // its queue waits for the table
    if (row[2] != tracking_.context.connector_key() || !locked_.contains(row[0])) owners.push_back(row);
  }
  if (!sql_.mirror()->inspect(target).identity.empty()) return false;
  for (const auto& row : owners)
    sql_.query(
        fmt::format("DELETE FROM {} WHERE connector = {} AND target = {}", kTablesTable, sql_.literal(row[2]), sql_.literal(row[0])));
  return true;
}

void SqlStore::append_to_queue(const std::string& queue, std::string_view bytes) {
  const MirrorTarget& target = *sql_.mirror();
  const std::size_t row_bytes = std::min(kQueueRowBytes, target.bytes_max());
  const auto last = sql_.query(fmt::format("SELECT seq FROM {} {} ORDER BY seq DESC LIMIT 1", kHeldTable, where("queue", queue)));
  std::uint64_t seq = last.empty() ? 0 : std::stoull(last[0][0]);
  for (std::size_t at = 0; at < bytes.size(); at += row_bytes) {
    sql_.query(fmt::format("INSERT INTO {} (connector, queue, seq, records) VALUES ({}, {}, {}, {})", kHeldTable, connector_,
                           sql_.literal(queue), ++seq, target.bytes_literal(bytes.substr(at, row_bytes))));
  }
}

std::vector<SqlStore::Chunk> SqlStore::read_queue(const std::string& queue, std::uint64_t after) {
  std::vector<Chunk> chunks;
  for (const auto& row : sql_.query(fmt::format("SELECT seq, {} FROM {} {} AND seq > {} ORDER BY seq LIMIT 4",
                                                sql_.mirror()->hex_of("records"), kHeldTable, where("queue", queue), after))) {
    chunks.push_back({.number = std::stoull(row[0]), .bytes = bytes_of_hex(row[1])});
  }
  return chunks;
}

void SqlStore::trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) {
  sql_.query(fmt::format("DELETE FROM {} {} AND seq < {}", kHeldTable, where("queue", queue), number));
  if (bytes == 0) return;
  sql_.query(fmt::format("UPDATE {} SET records = substring(records FROM {}) {} AND seq = {}", kHeldTable, bytes + 1, where("queue", queue),
                         number));
}

void SqlStore::discard_queue(const std::string& queue) {
  sql_.query(fmt::format("DELETE FROM {} {}", kHeldTable, where("queue", queue)));
}

}  // namespace sluice::sql
