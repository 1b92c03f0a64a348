// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::mysql_sink {
namespace {

constexpr std::size_t kStatementBytes = 1 << 20;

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

// ON DUPLICATE KEY fires for any unique index, so it could overwrite an unrelated row. An expression cannot raise an error directly; this
// one overflows unless the row has the record's key.
std::string same_key_guard(const std::vector<Field>& key) {
  std::string same = "TRUE";
  for (const Field& cell : key) same += fmt::format(" AND {0} <=> VALUES({0})", cell.column->quoted);
  return fmt::format("{0} = IF(EXP(IF({1}, 0, 1000)), {0}, NULL),", key.front().column->quoted, same);
}

}  // namespace

void RowWriter::write(const Table& table, const RowChange& change) {
  if (change.operation == ChangeOperation::kInsert || change.operation == ChangeOperation::kUpsert) return insert(table, change);
  flush();
  const bool update = change.operation == ChangeOperation::kUpdate;
  if (update && change.values.empty()) return;
  // A truncate is a DELETE too, because TRUNCATE would commit the transaction.
  std::string statement = (update ? "UPDATE " : "DELETE FROM ") + table.quoted();
  for (const Field& cell : change.values) {
    statement.append(&cell == change.values.data() ? " SET " : ", ").append(cell.column->quoted).append(" = ");
    append_value(sql_, change, cell, statement);
  }
  if (change.operation != ChangeOperation::kTruncate) append_where(change, statement);
  sql_.query(statement);
  const bool needs_row = update || (change.operation == ChangeOperation::kDelete && change.match_whole_row);
  if (needs_row && sql_.matched_rows() == 0) reject_record(fmt::format("the old row is not in table {}", table.quoted()));
}

void RowWriter::append_where(const RowChange& change, std::string& statement) const {
  if (change.match.empty()) reject_record("the event has no column that identifies the old row");
  for (const Field& cell : change.match) {
    const ColumnKind kind = cell.column->kind;
    std::string value;
    append_value(sql_, change, cell, value);
    if (kind == ColumnKind::kFloat) value = fmt::format("CAST({} AS FLOAT)", value);
    if (kind == ColumnKind::kChar) value = fmt::format("RTRIM({})", value);
    statement += fmt::format(" {} {} <=> {}", &cell == change.match.data() ? "WHERE" : "AND", cell.column->quoted, value);
    // The column's collation may equate different rows.
    if (change.match_whole_row && (kind == ColumnKind::kText || kind == ColumnKind::kChar)) {
      statement += fmt::format(" AND CAST(CONVERT({} USING utf8mb4) AS BINARY) <=> {}", cell.column->quoted, value);
    }
  }
  if (change.match_whole_row) statement += " LIMIT 1";
}

void RowWriter::insert(const Table& table, const RowChange& change) {
  row_ = '(';
  for (const Field& cell : change.values) {
    if (row_.size() > 1) row_ += ',';
    append_value(sql_, change, cell, row_);
  }
  row_ += ')';
  const bool fits = statement_.size() + row_.size() + suffix_.size() < std::min(kStatementBytes, sql_.max_statement_bytes());
  if (!statement_.empty() && fits && &table == table_ && same_columns(change.values, shape_.values) &&
      same_columns(change.match, shape_.match)) {
    statement_ += ',';
  } else {
    flush();
    begin_insert(table, change);
  }
  statement_ += row_;
}

void RowWriter::begin_insert(const Table& table, const RowChange& change) {
  if (distinct_columns(change.values).empty()) reject_record(fmt::format("the record has no field for table {}", table.quoted()));
  table_ = &table;
  shape_ = change;
  statement_ = "INSERT INTO " + table.quoted() + " (";
  for (const Field& cell : change.values) statement_.append(cell.column->quoted).push_back(',');
  statement_.back() = ')';
  statement_ += " VALUES ";
  suffix_.clear();
  if (change.operation == ChangeOperation::kInsert) return;
  const Table::Key key = distinct_columns(change.match);
  table.require_unique(key);
  suffix_ = " ON DUPLICATE KEY UPDATE ";
  if (table.has_several_unique_indexes()) suffix_ += same_key_guard(change.match);
  for (const Field& cell : change.values) suffix_ += fmt::format("{0} = VALUES({0}),", cell.column->quoted);
  suffix_.pop_back();
}

void RowWriter::flush() {
  if (statement_.empty()) return;
  try {
    sql_.query(statement_ += suffix_);
  } catch (const RecordError& error) {
    if (error.outcome().text.find("'exp(if(") == std::string::npos) throw;
    reject_record(fmt::format("a row of {} with another key has the same value in a unique index", table_->quoted()));
  }
  discard();
}

}  // namespace sluice::mysql_sink
