// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace sluice::mysql_sink {
namespace {

bool same_columns(const std::vector<Field>& a, const std::vector<Field>& b) {
  return std::ranges::equal(a, b, {}, &Field::column, &Field::column);
}

Table::Key distinct_columns(const std::vector<Field>& cells) {
  Table::Key columns;
  for (const Field& cell : cells) {
    if (!columns.insert(cell.column).second) reject_record(fmt::format("column {} is given twice", cell.column->quoted));
  }
  return columns;
}

std::string insert_head(const Table& table, const RowChange& change) {
  if (distinct_columns(change.values).empty()) reject_record(fmt::format("the record has no field for table {}", table.quoted()));
  std::string names;
  for (const Field& cell : change.values) sql::append_item(names, cell.column->quoted, ",");
  return fmt::format("INSERT INTO {} ({}) VALUES ", table.quoted(), names);
}

}  // namespace

bool RowWriter::compares_bytes(const Table& table, const Column& column) const {
  return !exact_collation_.empty() && table.equates_texts(column, exact_collation_);
}

// ON DUPLICATE KEY fires for any unique index, so it could overwrite an unrelated row. An expression cannot raise an error directly; this
// one overflows unless the row has the record's key.
std::string RowWriter::same_key_guard(const Table& table, const std::vector<Field>& key) const {
  std::string same = "TRUE";
  for (const Field& cell : key) {
    const std::string_view test =
        compares_bytes(table, *cell.column) ? " AND CAST({0} AS BINARY) <=> CAST(VALUES({0}) AS BINARY)" : " AND {0} <=> VALUES({0})";
    same += fmt::format(fmt::runtime(test), cell.column->quoted);
  }
  return fmt::format("{0} = IF(EXP(IF({1}, 0, 1000)), {0}, NULL),", key.front().column->quoted, same);
}

void RowWriter::write(const Table& table, const RowChange& change, bool has_database_text, std::string_view exact_collation) {
  if (exact_collation != exact_collation_) flush();
  exact_collation_ = exact_collation;
  has_database_text_ = has_database_text;
  const bool is_upsert = change.operation == ChangeOperation::kUpsert;
  if (is_upsert && load_.has_plan() && change.values.size() < table.definitions().size()) return update_or_insert(table, change);
  if (is_upsert || change.operation == ChangeOperation::kInsert) return insert(table, change);
  const bool update = change.operation == ChangeOperation::kUpdate;
  if (update && change.values.empty()) return;
  end_insert();
  // A truncate is a DELETE too, because TRUNCATE would commit the transaction.
  std::string statement = update ? update_of(table, change) : "DELETE FROM " + table.quoted();
  if (change.operation != ChangeOperation::kTruncate) statement += where_clause(table, change);
  const bool needs_row = update || (change.operation == ChangeOperation::kDelete && change.match_whole_row);
  add({.statement = std::move(statement), .table = &table, .needs_row = needs_row && !change.row_may_be_missing});
}

// ON DUPLICATE KEY would check the required columns that the row lacks, even if its key exists. If an earlier statement of the request
// outdates the probe, the chosen statement either has the same effect or fails, and the batch is then written in smaller parts.
void RowWriter::update_or_insert(const Table& table, const RowChange& change) {
  if (change.values.empty()) return;
  end_insert();
  format_row(change);
  const std::string where = where_clause(table, change);
  add({.statement = update_of(table, change) + where,
       .table = &table,
       .key = distinct_columns(change.match),
       .needs_row = true,
       .probe = fmt::format("SELECT 1 FROM {}{} LIMIT 1 LOCK IN SHARE MODE", table.quoted(), where),
       .fallback = insert_head(table, change) + row_ + upsert_clause(table, change)});
}

std::string RowWriter::update_of(const Table& table, const RowChange& change) const {
  std::string statement = "UPDATE " + table.quoted();
  for (const Field& cell : change.values) {
    statement.append(&cell == change.values.data() ? " SET " : ", ").append(cell.column->quoted).append(" = ");
    append_value(sql_, has_database_text_, cell, statement);
  }
  return statement;
}

std::string RowWriter::where_clause(const Table& table, const RowChange& change) const {
  if (change.match.empty()) reject_record("the event has no column that identifies the old row");
  std::string statement;
  for (const Field& cell : change.match) {
    const TypeKind kind = cell.column->kind;
    std::string value;
    append_value(sql_, has_database_text_, cell, value);
    if (kind == TypeKind::kFloat) value = fmt::format("CAST({} AS FLOAT)", value);
    if (table.definition(cell.column->name)->type.base == "json") value = fmt::format("CAST({} AS JSON)", value);
    if (cell.column->base_type == "char") value = fmt::format("RTRIM({})", value);
    statement += fmt::format(" {} {} <=> {}", &cell == change.match.data() ? "WHERE" : "AND", cell.column->quoted, value);
    // The column's collation may equate different rows.
    if (change.match_whole_row ? kind == TypeKind::kString : compares_bytes(table, *cell.column)) {
      statement += fmt::format(" AND CAST(CONVERT({} USING utf8mb4) AS BINARY) <=> {}", cell.column->quoted, value);
    }
  }
  if (change.match_whole_row) statement += " LIMIT 1";
  return statement;
}

void RowWriter::format_row(const RowChange& change) {
  row_ = '(';
  for (const Field& cell : change.values) {
    if (row_.size() > 1) row_ += ',';
    append_value(sql_, has_database_text_, cell, row_);
  }
  row_ += ')';
}

void RowWriter::insert(const Table& table, const RowChange& change) {
  format_row(change);
  const bool fits =
      insert_.statement.size() + row_.size() + suffix_.size() < std::min(Connection::kRequestBytesMax, sql_.max_statement_bytes());
  if (fits && &table == insert_.table && same_columns(change.values, shape_.values) && same_columns(change.match, shape_.match)) {
    insert_.statement += ',';
  } else {
    end_insert();
    if (!fits) send_pending();
    begin_insert(table, change);
  }
  insert_.statement += row_;
}

void RowWriter::begin_insert(const Table& table, const RowChange& change) {
  Pending begun{.statement = insert_head(table, change), .table = &table};
  suffix_.clear();
  if (change.operation == ChangeOperation::kUpsert) {
    begun.key = distinct_columns(change.match);
    table.require_unique(begun.key);
    suffix_ = upsert_clause(table, change);
  }
  shape_ = change;
  insert_ = std::move(begun);
}

std::string RowWriter::upsert_clause(const Table& table, const RowChange& change) const {
  std::string clause = " ON DUPLICATE KEY UPDATE ";
  const bool loose_key = std::ranges::any_of(change.match, [&](const Field& cell) { return compares_bytes(table, *cell.column); });
  if (loose_key || table.has_several_unique_indexes()) clause += same_key_guard(table, change.match);
  for (const Field& cell : change.values) clause += fmt::format("{0} = VALUES({0}),", cell.column->quoted);
  clause.pop_back();
  return clause;
}

void RowWriter::end_insert() {
  if (insert_.table == nullptr) return;
  insert_.statement += suffix_;
  add(std::exchange(insert_, {}));
}

void RowWriter::add(Pending pending) {
  const std::size_t bytes = pending.statement.size() + 1;
  if (pending_.size() == Connection::kRequestStatementsMax || pending_bytes_ + bytes > Connection::kRequestBytesMax) send_pending();
  pending_bytes_ += bytes;
  pending_.push_back(std::move(pending));
}

void RowWriter::execute(const std::string& statement) {
  end_insert();
  add({.statement = statement});
}

void RowWriter::discard() {
  pending_.clear();
  pending_bytes_ = 0;
  insert_ = {};
}

// A deadlock ends the transaction, and each request behind it would otherwise commit by itself.
void RowWriter::run_ahead() {
  suspends_autocommit_ = sql_.unread_requests_max() > 1;  // a proxy tracks this setting, and might miss it among other statements
  if (suspends_autocommit_) execute("SET autocommit = 0");
  runs_ahead_ = true;
}

bool RowWriter::needs_results() const {
  return std::ranges::any_of(pending_, &Pending::needs_row);
}

void RowWriter::send_pending() {
  if (!runs_ahead_ || needs_results()) return flush();
  mysql::Statements statements;
  for (Pending& each : std::exchange(pending_, {})) statements.push_back(std::move(each.statement));
  pending_bytes_ = 0;
  sql_.send_ahead(statements);
}

void RowWriter::commit() {
  if (needs_results()) flush();
  flush_with(runs_ahead_ && suspends_autocommit_ ? mysql::Statements{"COMMIT", "SET autocommit = 1"} : mysql::Statements{"COMMIT"});
  runs_ahead_ = false;
}

void RowWriter::flush() {
  flush_with({});
}

std::vector<Connection::Result> RowWriter::flush_with(const mysql::Statements& further) {
  end_insert();
  if (sql_.is_ahead() && !needs_results()) send_pending();
  std::vector<Pending> sent = std::exchange(pending_, {});
  pending_bytes_ = 0;
  choose_fallbacks(sent);
  mysql::Statements statements;
  statements.reserve(sent.size() + further.size());
  for (Pending& each : sent) statements.push_back(std::move(each.statement));
  statements.insert(statements.end(), further.begin(), further.end());
  std::vector<Connection::Result> results = sql_.query_until_error(statements);
  for (std::size_t i = 0; i < results.size(); ++i) i < sent.size() ? check(sent[i], results[i]) : results[i].check();
  results.erase(results.begin(), results.begin() + std::ssize(sent));
  return results;
}

void RowWriter::choose_fallbacks(std::vector<Pending>& pending) {
  mysql::Statements probes;
  for (const Pending& each : pending) {
    if (!each.probe.empty()) probes.push_back(each.probe);
  }
  const std::vector<Connection::Result> found = sql_.query_together(probes);
  std::size_t next = 0;
  for (Pending& each : pending) {
    if (each.probe.empty()) continue;
    if (!found[next++].rows.empty()) continue;
    each.table->require_unique(each.key);
    each.statement = std::move(each.fallback);
    each.needs_row = false;
  }
}

void RowWriter::check(const Pending& sent, const Connection::Result& result) const {
  try {
    result.check();
  } catch (const RecordError& error) {
    if (sent.key.empty() || error.outcome().text.find("'exp(if(") == std::string::npos) throw;
    reject_collision(sent);
  }
  if (sent.needs_row && result.matched_rows == 0) reject_record(fmt::format("the old row is not in table {}", sent.table->quoted()));
}

void RowWriter::reject_collision(const Pending& sent) const {
  const Table& table = *sent.table;
  const std::string text = fmt::format("a row of {} with another key has the same value in a unique index", table.quoted());
  for (const auto& [lower_name, key] : table.definitions()) {
    if (!sent.key.contains(&key.column) || !compares_bytes(table, key.column)) continue;
    throw RecordError("mysql.record", fmt::format("{}; the key column {} has the collation {}", text, key.column.quoted, key.collation),
                      {.hint = fmt::format("Run ALTER TABLE {} MODIFY {} {} COLLATE {} NOT NULL on the target.", table.quoted(),
                                           key.column.quoted, key.type.name, exact_collation_)});
  }
  reject_record(text);
}

}  // namespace sluice::mysql_sink
