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

void RowWriter::write(const Table& table, const RowChange& change, std::string_view exact_collation) {
  if (exact_collation != exact_collation_) flush();
  exact_collation_ = exact_collation;
  // ON DUPLICATE KEY would check the required columns that the row lacks, even if its key exists.
  const bool updates_first =
      load_.has_plan() && change.operation == ChangeOperation::kUpsert && change.values.size() < table.definitions().size();
  if (change.operation == ChangeOperation::kInsert || (change.operation == ChangeOperation::kUpsert && !updates_first))
    return insert(table, change);
  flush();
  const bool update = updates_first || change.operation == ChangeOperation::kUpdate;
  if (update && change.values.empty()) return;
  // A truncate is a DELETE too, because TRUNCATE would commit the transaction.
  std::string statement = (update ? "UPDATE " : "DELETE FROM ") + table.quoted();
  for (const Field& cell : change.values) {
    statement.append(&cell == change.values.data() ? " SET " : ", ").append(cell.column->quoted).append(" = ");
    append_value(sql_, change, cell, statement);
  }
  if (change.operation != ChangeOperation::kTruncate) append_where(table, change, statement);
  sql_.query(statement);
  if (updates_first && sql_.matched_rows() == 0) return insert(table, change);
  const bool needs_row = update || (change.operation == ChangeOperation::kDelete && change.match_whole_row);
  if (needs_row && !change.row_may_be_missing && sql_.matched_rows() == 0)
    reject_record(fmt::format("the old row is not in table {}", table.quoted()));
}

void RowWriter::append_where(const Table& table, const RowChange& change, std::string& statement) const {
  if (change.match.empty()) reject_record("the event has no column that identifies the old row");
  for (const Field& cell : change.match) {
    const TypeKind kind = cell.column->kind;
    std::string value;
    append_value(sql_, change, cell, value);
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
  const bool loose_key = std::ranges::any_of(key, [&](const Column* column) { return compares_bytes(table, *column); });
  if (loose_key || table.has_several_unique_indexes()) suffix_ += same_key_guard(table, change.match);
  for (const Field& cell : change.values) suffix_ += fmt::format("{0} = VALUES({0}),", cell.column->quoted);
  suffix_.pop_back();
}

void RowWriter::flush() {
  if (statement_.empty()) return;
  try {
    sql_.query(statement_ += suffix_);
  } catch (const RecordError& error) {
    if (error.outcome().text.find("'exp(if(") == std::string::npos) throw;
    reject_collision();
  }
  discard();
}

void RowWriter::reject_collision() const {
  const std::string text = fmt::format("a row of {} with another key has the same value in a unique index", table_->quoted());
  for (const Field& cell : shape_.match) {
    if (!compares_bytes(*table_, *cell.column)) continue;
    const Table::Definition& key = *table_->definition(cell.column->name);
    throw RecordError("mysql.record", fmt::format("{}; the key column {} has the collation {}", text, key.column.quoted, key.collation),
                      {.hint = fmt::format("Run ALTER TABLE {} MODIFY {} {} COLLATE {} NOT NULL on the target.", table_->quoted(),
                                           key.column.quoted, key.type.name, exact_collation_)});
  }
  reject_record(text);
}

}  // namespace sluice::mysql_sink
