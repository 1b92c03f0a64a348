// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/row_encoder.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/csv_writer.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::writers {
namespace {

// A database writes its numbers as JSON does, except for NaN and the infinities.
bool is_finite_number(TypeKind kind, std::string_view text) {
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal && !text.empty() && text.back() >= '0' && text.back() <= '9';
}

// Bare, such text could be taken for a null, a comment, psql's end of data, a byte order mark or another dialect.
bool is_ambiguous_field(std::string_view text) {
  return text.empty() || text.front() == ' ' || text.back() == ' ' || text.front() == '#' || text.front() == '\'' || text == "\\." ||
         text.starts_with("\xEF\xBB\xBF") || text.find('|') != std::string_view::npos;
}

void append_original_member(const TableColumn& column, std::string_view text, JsonWriter& json) {
  json.key(values::original_column(column.name)).string(text);
}

// Takes a member of cdc::kColumnsHeader. Its first item is the type, and its fourth the base type of a domain.
bool is_postgres_json(JsonValue column) {
  for (int at = 0; const JsonValue item : column) {
    if ((at == 0 || at == 3) && item.text() == std::to_string(oid::kJson)) return true;
    ++at;
  }
  return false;
}

}  // namespace

RowEncoder::RowEncoder(TableFormat format, const CsvSettings& csv, TableSchema table, std::string_view database_columns)
    : format_(format), csv_(csv), selects_fields_(format == TableFormat::kCsv && !csv.columns.empty()) {
  if (selects_fields_) {
    for (const std::string& name : csv.columns) add_column({.name = name});
    return;
  }
  table_.has_database_text = table.has_database_text;
  for (TableColumn& column : table.columns) add_column(std::move(column));
  if (database_columns.empty()) return;
  for (const JsonValue column : document_.parse(database_columns)) {
    if (is_postgres_json(column)) verbatim_.emplace(column.key());
  }
}

void RowEncoder::add_column(TableColumn column) {
  indexes_.emplace(column.name, table_.columns.size());
  append_json_string(column.name, labels_.emplace_back());
  nested_.emplace_back();
  table_.columns.push_back(std::move(column));
}

std::size_t RowEncoder::find_column(std::string_view name, std::size_t expected) const {
  // csv.columns may repeat a name.
  if (!selects_fields_ && expected < table_.columns.size() && table_.columns[expected].name == name) return expected;
  const auto found = indexes_.find(name);
  return found == indexes_.end() ? table_.columns.size() : found->second;
}

bool RowEncoder::extend_header(JsonValue row) {
  if (format_ != TableFormat::kCsv || selects_fields_ || row.kind() != JsonKind::kObject) return false;
  other_fields_.clear();
  for (std::size_t at = 0; const JsonValue field : row) {
    at = find_column(field.key(), at);
    if (at++ == table_.columns.size()) other_fields_.push_back(field);
  }
  if (table_.columns.size() + other_fields_.size() > kCsvColumnsMax && !other_fields_.empty())
    throw RecordError("file.export", fmt::format("with this row, the CSV file would have more than {} columns", kCsvColumnsMax));
  for (const JsonValue field : other_fields_) {
    if (!indexes_.contains(field.key())) add_column({.name = std::string(field.key())});
  }
  return !other_fields_.empty();
}

std::string RowEncoder::header() const {
  std::string line;
  if (format_ != TableFormat::kCsv || !csv_.header || table_.columns.empty()) return line;
  for (const TableColumn& column : table_.columns) {
    append_csv_text(column.name, /*may_be_formula=*/true, line);
    line += csv_.delimiter;
  }
  line.back() = '\n';
  return line;
}

bool RowEncoder::has_columns_of(const blocks::Template& shape) const {
  return std::ranges::equal(shape.columns, table_.columns, {}, {}, &TableColumn::name);
}

void RowEncoder::append(std::span<blocks::Cursor> cursors, std::string& out) {
  cells_.resize(cursors.size());
  std::ranges::transform(cursors, cells_.begin(), &blocks::Cursor::next);
  is_missing_.clear();
  other_fields_.clear();
  format_ == TableFormat::kCsv ? append_csv_row(out) : append_json_row(out);
}

void RowEncoder::read_cells(JsonValue row) {
  cells_.assign(table_.columns.size(), {});
  is_missing_.assign(cells_.size(), true);
  other_fields_.clear();
  for (std::size_t next = 0; const JsonValue value : row) {
    const std::size_t at = find_column(value.key(), next);
    if (at == cells_.size()) {
      other_fields_.push_back(value);
      continue;
    }
    next = at + 1;
    is_missing_[at] = false;
    if (value.kind() >= JsonKind::kArray) {
      nested_[at].clear();
      value.append_json(nested_[at]);
      cells_[at] = {blocks::CellKind::kBare, nested_[at]};
    } else if (value.is_null()) {
      cells_[at] = {};
    } else {
      cells_[at] = {value.kind() == JsonKind::kString ? blocks::CellKind::kQuoted : blocks::CellKind::kBare, value.text()};
    }
  }
}

void RowEncoder::append(JsonValue row, std::string_view json_nulls, std::string& out) {
  const bool is_csv = format_ == TableFormat::kCsv;
  if (!is_csv && table_.columns.empty()) return row.append_json(out);
  read_cells(row);
  if (selects_fields_) {
    if (std::ranges::find(is_missing_, false) == is_missing_.end()) {
      throw RecordError("file.no_payload", "the payload has none of the fields in csv.columns",
                        {.hint = "Check the column names. The payload must be a JSON object."});
    }
    if (indexes_.size() < cells_.size()) {
      for (std::size_t i = 0; i < cells_.size(); ++i) cells_[i] = cells_[find_column(table_.columns[i].name, i)];
    }
  } else if (row.kind() != JsonKind::kObject) {
    throw RecordError("file.export", "a row must be a JSON object");
  } else if (is_csv && !other_fields_.empty()) {
    throw RecordError("file.export", fmt::format("the field {:.200} is not among the columns of the first row", other_fields_[0].key()));
  }
  if (!json_nulls.empty()) {
    for (const JsonValue name : document_.parse(json_nulls)) set_json_null(name.text());
  }
  is_csv ? append_csv_row(out) : append_json_row(out);
}

void RowEncoder::set_json_null(std::string_view name) {
  if (const auto original = indexes_.find(values::original_column(name)); original != indexes_.end()) {
    cells_[original->second] = {blocks::CellKind::kQuoted, "null"};
    if (format_ != TableFormat::kCsv) return;
  }
  if (const auto column = indexes_.find(name); column != indexes_.end()) cells_[column->second] = {blocks::CellKind::kBare, "null"};
}

void RowEncoder::append_csv_row(std::string& out) {
  const std::size_t start = out.size();
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    if (i > 0) out += csv_.delimiter.front();
    append_csv_cell(table_.columns[i].type, cells_[i], out);
  }
  // Readers skip an empty line. Only a whole table keeps it, because it must tell a null from empty text.
  if (selects_fields_ && out.size() == start) out += R"("")";
}

void RowEncoder::append_json_row(std::string& out) {
  // A database's change lacks a large value that has not changed, which must not pass for a null.
  const bool omits_missing = table_.has_database_text && !is_missing_.empty();
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    if (omits_missing && is_missing_[i]) continue;
    append_json_cell(table_.columns[i], cells_[i], json.raw_key(labels_[i]));
  }
  for (const JsonValue field : other_fields_) json.key(field.key()).value(field);
  json.end_object();
}

void RowEncoder::append_csv_text(std::string_view text, bool may_be_formula, std::string& out) const {
  const std::size_t start = out.size();
  append_csv_field(text, csv_.delimiter.front(), may_be_formula && csv_.escape_formulas, out);
  if (!selects_fields_ && out[start] != '"' && is_ambiguous_field(text)) out.insert(start, 1, '"').push_back('"');
}

// Only a database source has this form already. The others write base64.
std::string_view RowEncoder::as_hex(std::string_view binary) {
  std::string bytes;
  if (table_.has_database_text || !values::decode_base64(binary, bytes)) return binary;
  values::append_hex(bytes, scratch_.assign("\\x"));
  return scratch_;
}

void RowEncoder::append_csv_cell(const Type& type, blocks::Cell cell, std::string& out) {
  if (cell.kind == blocks::CellKind::kNull) return;
  const bool is_string = cell.kind == blocks::CellKind::kQuoted;
  if (is_string && type.kind == TypeKind::kBinary) cell.text = as_hex(cell.text);
  if (is_string && type.kind == TypeKind::kJson && !table_.has_database_text) {
    scratch_.clear();
    append_json_string(cell.text, scratch_);
    cell.text = scratch_;
  }
  append_csv_text(cell.text, is_string, out);
}

void RowEncoder::append_json_cell(const TableColumn& column, blocks::Cell cell, JsonWriter& json) {
  std::string& out = json.next_value();
  if (cell.kind != blocks::CellKind::kQuoted) {
    out += cell.kind == blocks::CellKind::kNull ? "null" : cell.text;
    if (column.type.kind == TypeKind::kJson && cell.kind == blocks::CellKind::kBare && cell.text == "null")
      append_original_member(column, cell.text, json);
    return;
  }
  const TypeKind kind = column.type.kind;
  if (table_.has_database_text) {
    if (kind == TypeKind::kJson) return append_document(column, cell.text, out, json);
    if (kind == TypeKind::kList && append_array(column.type.children.front().kind, cell.text, out)) return;
    if (is_finite_number(kind, cell.text)) {
      out += cell.text;
      return;
    }
  }
  append_json_string(kind == TypeKind::kBinary ? as_hex(cell.text) : cell.text, out);
}

// JSON's null would pass for SQL's, and a string for a document's text. They get an original, as does a document that is too deep.
void RowEncoder::append_document(const TableColumn& column, std::string_view text, std::string& out, JsonWriter& json) {
  JsonValue value;
  try {
    value = document_.parse(text);
  } catch (const RecordError&) {
    value = {};
  }
  const std::size_t start = out.size();
  value.append_json(out);
  const bool is_respelled = verbatim_.contains(column.name) && std::string_view(out).substr(start) != text;
  if (!is_respelled && value.exists() && !value.is_null() && value.kind() != JsonKind::kString) return;
  append_original_member(column, text, json);
}

// An array with bounds, several dimensions or documents as its items stays text.
bool RowEncoder::append_array(TypeKind element, std::string_view text, std::string& out) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (element == TypeKind::kJson || element == TypeKind::kOther || scanner.has_bounds() || scanner.next() != Token::kOpen) return false;
  const std::size_t start = out.size();
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_array();
  Token token = scanner.next();
  for (; token == Token::kItem || token == Token::kNull; token = scanner.next()) {
    const std::string_view item = token == Token::kNull ? "null" : scanner.item(scratch_);
    if (token == Token::kNull || is_finite_number(element, item)) {
      json.raw(item);
    } else if (element == TypeKind::kBool) {
      json.boolean(item == "t");
    } else {
      json.string(item);
    }
  }
  json.end_array();
  if (token != Token::kClose) out.resize(start);
  return token == Token::kClose;
}

}  // namespace sluice::writers
