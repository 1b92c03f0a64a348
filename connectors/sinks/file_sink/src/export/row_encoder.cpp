// SPDX-License-Identifier: Apache-2.0
#include "export/row_encoder.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/csv_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::file_sink {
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

void append_original_member(const TableColumn& column, std::string_view text, std::string& out) {
  append_json_string(values::original_column(column.name), out.append(","));
  append_json_string(text, out.append(":"));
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

RowEncoder::RowEncoder(ExportFormat format, const CsvConfig& csv, TableSchema table, std::string_view database_columns)
    : format_(format), csv_(csv), table_(std::move(table)), nested_(table_.columns.size()) {
  for (const TableColumn& column : table_.columns) {
    append_json_string(column.name, labels_.emplace_back());
    labels_.back() += ':';
  }
  if (database_columns.empty()) return;
  for (const JsonValue column : document_.parse(database_columns)) {
    if (is_postgres_json(column)) verbatim_.emplace(column.key());
  }
}

std::string RowEncoder::header() const {
  std::string line;
  if (format_ != ExportFormat::kCsv || !csv_.header || table_.columns.empty()) return line;
  for (const TableColumn& column : table_.columns) {
    append_csv_text(column.name, /*may_be_formula=*/true, line);
    line += csv_.delimiter;
  }
  line.back() = '\n';
  return line;
}

void RowEncoder::append(std::span<const blocks::Cell> cells, std::string& out) {
  const bool is_csv = format_ == ExportFormat::kCsv;
  if (!is_csv) out += '{';
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (i > 0) out += is_csv ? csv_.delimiter.front() : ',';
    if (is_csv) {
      append_csv_cell(table_.columns[i].type, cells[i], out);
    } else {
      append_json_cell(table_.columns[i], cells[i], out.append(labels_[i]));
    }
  }
  out += is_csv ? "\n" : "}\n";
}

void RowEncoder::append(JsonValue row, std::string_view json_nulls, std::string& out) {
  if (row.kind() != JsonKind::kObject) throw RecordError("file.export", "a row must be a JSON object");
  const std::vector<TableColumn>& columns = table_.columns;
  cells_.assign(columns.size(), {});
  std::size_t at = 0;
  for (const JsonValue value : row) {
    if (at == columns.size() || columns[at].name != value.key())
      at = std::ranges::find(columns, value.key(), &TableColumn::name) - columns.begin();
    if (at == columns.size())
      throw RecordError("file.export", fmt::format("the field {:.200} is not among the columns of the first row", value.key()));
    if (value.kind() >= JsonKind::kArray) {
      nested_[at].clear();
      value.append_json(nested_[at]);
      cells_[at] = {blocks::CellKind::kBare, nested_[at]};
    } else if (!value.is_null()) {
      cells_[at] = {value.kind() == JsonKind::kString ? blocks::CellKind::kQuoted : blocks::CellKind::kBare, value.text()};
    }
    ++at;
  }
  if (!json_nulls.empty() && format_ == ExportFormat::kParquet) {
    out.append(json_nulls).push_back('\n');
  } else if (!json_nulls.empty()) {
    for (const JsonValue name : document_.parse(json_nulls)) set_json_null(name.text());
  }
  append(cells_, out);
}

void RowEncoder::set_json_null(std::string_view name) {
  if (const TableColumn* const original = table_.find(values::original_column(name))) {
    cells_[original - table_.columns.data()] = {blocks::CellKind::kQuoted, "null"};
    if (format_ != ExportFormat::kCsv) return;
  }
  if (const TableColumn* const column = table_.find(name)) cells_[column - table_.columns.data()] = {blocks::CellKind::kBare, "null"};
}

void RowEncoder::append_csv_text(std::string_view text, bool may_be_formula, std::string& out) const {
  const std::size_t start = out.size();
  append_csv_field(text, csv_.delimiter.front(), may_be_formula && csv_.escape_formulas, out);
  if (out[start] != '"' && is_ambiguous_field(text)) out.insert(start, 1, '"').push_back('"');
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

void RowEncoder::append_json_cell(const TableColumn& column, blocks::Cell cell, std::string& out) {
  if (cell.kind != blocks::CellKind::kQuoted) {
    out += cell.kind == blocks::CellKind::kNull ? "null" : cell.text;
    if (column.type.kind == TypeKind::kJson && cell.kind == blocks::CellKind::kBare && cell.text == "null")
      append_original_member(column, cell.text, out);
    return;
  }
  const TypeKind kind = format_ == ExportFormat::kJsonLines ? column.type.kind : TypeKind::kString;
  if (table_.has_database_text) {
    if (kind == TypeKind::kJson) return append_document(column, cell.text, out);
    if (kind == TypeKind::kList && append_array(column.type.children.front().kind, cell.text, out)) return;
    if (is_finite_number(kind, cell.text)) {
      out += cell.text;
      return;
    }
  }
  append_json_string(kind == TypeKind::kBinary ? as_hex(cell.text) : cell.text, out);
}

// JSON's null would pass for SQL's, and a string for a document's text. They get an original, as does a document that is too deep.
void RowEncoder::append_document(const TableColumn& column, std::string_view text, std::string& out) {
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
  append_original_member(column, text, out);
}

// An array with bounds, several dimensions or documents as its items stays text.
bool RowEncoder::append_array(TypeKind element, std::string_view text, std::string& out) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (element == TypeKind::kJson || element == TypeKind::kOther || scanner.has_bounds() || scanner.next() != Token::kOpen) return false;
  const std::size_t start = out.size();
  out += '[';
  Token token = scanner.next();
  for (; token == Token::kItem || token == Token::kNull; token = scanner.next()) {
    if (out.size() > start + 1) out += ',';
    const std::string_view item = token == Token::kNull ? "null" : scanner.item(scratch_);
    if (token == Token::kNull || is_finite_number(element, item)) {
      out += item;
    } else if (element == TypeKind::kBool) {
      out += item == "t" ? "true" : "false";
    } else {
      append_json_string(item, out);
    }
  }
  out += ']';
  if (token != Token::kClose) out.resize(start);
  return token == Token::kClose;
}

}  // namespace sluice::file_sink
