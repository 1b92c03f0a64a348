// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/row_json.hpp"

#include <utility>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/value_form.hpp"

namespace sluice::cdc {
namespace {

void append_value(ColumnType type, std::string_view text, std::string& out) {
  switch (form_of(type, text)) {
    case ValueForm::kBoolean:
      out += json_boolean(text);
      break;
    case ValueForm::kNumber:
      out += text;
      break;
    case ValueForm::kTimestamp:
      append_iso_timestamp(text, out += '"');
      out += '"';
      break;
    case ValueForm::kString:
      append_json_string(text, out);
      break;
  }
}

}  // namespace

RowJson::RowJson(std::span<const ColumnEntry> columns, std::string collations)
    : full_header_(columns_header(columns)),
      short_header_(short_columns_header(full_header_)),
      columns_(describe_columns(full_header_)),
      collations_(std::move(collations)) {
  for (const ColumnDescription& column : columns_) {
    labels_.push_back(json_quote(column.name) + ':');
    has_key_ = has_key_ || column.key;
  }
}

std::optional<std::string> RowJson::key(const Tuple& row) const {
  if (!has_key_) return std::nullopt;
  std::string out;
  append_key(row, out);
  return out;
}

std::string RowJson::unchanged_member(const Tuple& row) const {
  std::string out;
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (row[i].kind == Cell::Kind::kUnchanged) append_json_string(columns_[i].name, out += out.empty() ? R"(,"unchanged":[)" : ",");
  }
  if (!out.empty()) out += ']';
  return out;
}

std::string RowJson::value(std::size_t column, const Cell& cell) const {
  std::string out;
  append_cell(column, cell, out);
  return out;
}

void RowJson::append_cell(std::size_t column, const Cell& cell, std::string& out) const {
  switch (cell.kind) {
    case Cell::Kind::kNull:
    case Cell::Kind::kOmitted:
      out += "null";
      break;
    case Cell::Kind::kUnchanged:
      append_json_string(kUnavailableValue, out);
      break;
    case Cell::Kind::kText:
      append_value(columns_[column].type, cell.text, out);
      break;
    case Cell::Kind::kTyped: {
      std::string buffer;
      append_value(columns_[column].type, database_text(cell, buffer), out);
      break;
    }
  }
}

void RowJson::append_object(const Tuple& row, bool key_only, std::string& out) const {
  out += '{';
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if ((key_only && !columns_[i].key) || row.at(i).kind == Cell::Kind::kOmitted) continue;
    if (out.back() != '{') out += ',';
    out += labels_[i];
    append_cell(i, row.at(i), out);
  }
  out += '}';
}

}  // namespace sluice::cdc
