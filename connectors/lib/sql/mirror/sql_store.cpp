// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/sql_store.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kQueueRowBytes = 1U << 20U;
constexpr std::size_t kShortQueueBytesMax = 128U << 10U;
// Each search for a source table scans all states. For more tables, one statement reads them all.
constexpr std::ptrdiff_t kTableSearchesMax = 4;

}  // namespace

std::string SqlStore::where(std::string_view column, const std::string& name) const {
  return fmt::format("WHERE connector = {} AND {} = {}", connector_, column, sql_.literal(name));
}

void SqlStore::begin() {
  if (!std::exchange(has_begun_, false)) sql_.begin();
  sql_.start_transaction();
  locked_.clear();
  forget_results();
}

void SqlStore::forget_results() {
  locked_ahead_.clear();
  lists_.clear();
  open_chunks_.reset();
  tracking_.mark_notes.keep_entries(false);
}

void SqlStore::rollback() {
  forget_results();
  sql_.rollback(/*first_attempt=*/true);
}

std::set<std::string> SqlStore::list_statements(const std::vector<UpcomingTable>& tables) const {
  const bool lists_all = std::ranges::count_if(tables, &UpcomingTable::has_marker) > kTableSearchesMax;
  std::set<std::string> statements;
  for (const UpcomingTable& table : tables) {
    if (table.has_marker) statements.insert(tables_statement(lists_all ? "" : table.id));
    if (table.begins) statements.insert(writers_statement(table.target.label()));
  }
  return statements;
}

Progress SqlStore::lock_progress(const Batch& /*batch*/) {
  if (!find_tables_ || !offsets_->is_stored()) return offsets_->lock(sql_);
  const std::vector<UpcomingTable> tables = std::exchange(find_tables_, nullptr)();
  std::vector<std::string> statements{
      offsets_->lock_statement(),
      fmt::format("SELECT seq, CASE WHEN octet_length(records) <= {} THEN {} END FROM {} {} LIMIT 2", kShortQueueBytesMax,
                  sql_.mirror()->hex_of("records"), kHeldTable, where("queue", open_queue_))};
  std::map<std::string, std::size_t> locks;  // the index of each key's statement
  for (const UpcomingTable& table : tables) {
    if (table.begins) statements.push_back(tracking_.tables.insert_statement(table.key, "{}"));
    locks[table.key] = statements.size();
    statements.push_back(tracking_.tables.lock_statement(table.key));
  }
  const std::size_t first_list = statements.size();
  for (const std::string& statement : list_statements(tables)) statements.push_back(statement);
  std::vector<Session::Rows> results = sql_.mirror()->read_ahead(statements, tables);
  const Session::Rows& queued = results.at(1);
  if (queued.empty()) open_chunks_.emplace();
  if (queued.size() == 1 && !queued[0][1].empty())
    open_chunks_.emplace().push_back({.number = std::stoull(queued[0][0]), .bytes = bytes_of_hex(queued[0][1])});
  for (const auto& [key, index] : locks) {
    if (!results.at(index).empty()) locked_ahead_[key] = results[index][0][0];
  }
  for (std::size_t i = first_list; i < statements.size(); ++i) lists_[statements[i]] = std::move(results.at(i));
  return offsets_->read_locked(sql_, results[0]);
}

const Session::Rows& SqlStore::list(const std::string& statement) {
  if (const auto known = lists_.find(statement); known != lists_.end()) return known->second;
  Session::Rows rows = sql_.query(statement);
  return lists_[statement] = std::move(rows);
}

void SqlStore::commit(const std::optional<Progress>& progress) {
  for (const auto& [key, state] : locked_ahead_) {
    if (state == "{}") sql_.execute(fmt::format("DELETE FROM {} {} AND CONCAT(state) = '{{}}'", kTablesTable, where("target", key)));
  }
  forget_results();
  tracking_.marks.before_commit();
  if (MirrorTarget* const target = sql_.mirror()) target->before_commit();
  if (progress) return offsets_->commit(sql_, *progress);
  sql_.commit();
}

std::string SqlStore::lock_table(const std::string& key) {
  if (const auto ahead = locked_ahead_.extract(key)) return locked_[key] = ahead.mapped();
  lists_.clear();
  return locked_[key] = tracking_.tables.lock(key, "{}");
}

void SqlStore::save_table(const std::string& key, const std::optional<std::string>& state) {
  lists_.clear();
  tracking_.mark_notes.keep_entries(true);
  state ? tracking_.tables.update(key, *state) : tracking_.tables.set(key, std::nullopt);
  tracking_.follow(TrackedTable::decode(locked_.at(key)), TrackedTable::decode(state.value_or("{}")));
}

std::string SqlStore::tables_statement(const std::string& id) const {
  const std::string filter = id.empty() ? "" : " AND CONCAT(state) LIKE " + sql_.literal(fmt::format("%\"{}\"%", id));
  return fmt::format("SELECT target, state FROM {} WHERE connector = {}{}", kTablesTable, connector_, filter);
}

std::vector<SqlStore::TableRow> SqlStore::list_tables(const std::string& id) {
  const bool filters = !id.empty() && lists_.contains(tables_statement(""));
  const std::string quoted = cdc::json_quote(id);
  std::vector<TableRow> tables;
  for (const auto& row : list(tables_statement(filters ? "" : id))) {
    if (!filters || row[1].find(quoted) != std::string::npos) tables.push_back({.key = row[0], .state = row[1]});
  }
  return tables;
}

std::string SqlStore::writers_statement(const std::string& label) const {
  return fmt::format("SELECT target, state, connector FROM {} WHERE target = {} OR POSITION({} IN target) = 1", kTablesTable,
                     sql_.literal(label), sql_.literal(label + " from "));
}

std::vector<SqlStore::TableRow> SqlStore::list_writers(const std::string& label) {
  std::vector<TableRow> tables;
  for (const auto& row : list(writers_statement(label)))
    tables.push_back({.key = row[0], .state = row[1], .is_own = row[2] == tracking_.context.connector_key()});
  return tables;
}

bool SqlStore::release_dropped(const TargetName& target) {
  Session::Rows owners = SourceRow::list_all(sql_);
  std::erase_if(owners, [&](const auto& row) { return SourceRow::decode(row[0], row[1]).target != target.label(); });
  for (const auto& row : sql_.query(writers_statement(target.label()))) {
    const TrackedTable table = TrackedTable::decode(row[1]);
    if (table.target != target || table.retired || table.refused) continue;
    if (!table.held.empty()) return false;  // its queue waits for the table
    if (row[2] != tracking_.context.connector_key() || !locked_.contains(row[0])) owners.push_back(row);
  }
  if (!sql_.mirror()->inspect(target).identity.empty()) return false;
  lists_.clear();
  for (const auto& row : owners) {
    if (row[2] == tracking_.context.connector_key()) locked_ahead_.erase(row[0]);
    sql_.query(
        fmt::format("DELETE FROM {} WHERE connector = {} AND target = {}", kTablesTable, sql_.literal(row[2]), sql_.literal(row[0])));
  }
  return true;
}

std::vector<SqlStore::Chunk>* SqlStore::known_chunks(const std::string& queue) {
  return open_chunks_ && queue == open_queue_ ? &*open_chunks_ : nullptr;
}

void SqlStore::append_to_queue(const std::string& queue, std::string_view bytes) {
  const MirrorTarget& target = *sql_.mirror();
  const std::size_t row_bytes = std::min(kQueueRowBytes, target.bytes_max());
  std::uint64_t seq = 0;
  if (const std::vector<Chunk>* const known = known_chunks(queue)) {
    if (!known->empty()) seq = known->back().number;
    open_chunks_.reset();
  } else {
    const auto last = sql_.query(fmt::format("SELECT seq FROM {} {} ORDER BY seq DESC LIMIT 1", kHeldTable, where("queue", queue)));
    if (!last.empty()) seq = std::stoull(last[0][0]);
  }
  for (std::size_t at = 0; at < bytes.size(); at += row_bytes) {
    sql_.execute(fmt::format("INSERT INTO {} (connector, queue, seq, records) VALUES ({}, {}, {}, {})", kHeldTable, connector_,
                             sql_.literal(queue), ++seq, target.bytes_literal(bytes.substr(at, row_bytes))));
  }
}

std::vector<SqlStore::Chunk> SqlStore::read_queue(const std::string& queue, std::uint64_t after) {
  std::vector<Chunk> chunks;
  if (const std::vector<Chunk>* const known = known_chunks(queue)) {
    std::ranges::copy_if(*known, std::back_inserter(chunks), [&](const Chunk& chunk) { return chunk.number > after; });
    return chunks;
  }
  for (const auto& row : sql_.query(fmt::format("SELECT seq, {} FROM {} {} AND seq > {} ORDER BY seq LIMIT 4",
                                                sql_.mirror()->hex_of("records"), kHeldTable, where("queue", queue), after))) {
    chunks.push_back({.number = std::stoull(row[0]), .bytes = bytes_of_hex(row[1])});
  }
  return chunks;
}

void SqlStore::trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) {
  if (std::vector<Chunk>* const known = known_chunks(queue)) {
    std::erase_if(*known, [&](const Chunk& chunk) { return chunk.number < number; });
    if (bytes > 0) open_chunks_.reset();
  }
  sql_.execute(fmt::format("DELETE FROM {} {} AND seq < {}", kHeldTable, where("queue", queue), number));
  if (bytes == 0) return;
  sql_.query(fmt::format("UPDATE {} SET records = substring(records FROM {}) {} AND seq = {}", kHeldTable, bytes + 1, where("queue", queue),
                         number));
}

void SqlStore::discard_queue(const std::string& queue) {
  if (std::vector<Chunk>* const known = known_chunks(queue)) known->clear();
  sql_.execute(fmt::format("DELETE FROM {} {}", kHeldTable, where("queue", queue)));
}

}  // namespace sluice::sql
