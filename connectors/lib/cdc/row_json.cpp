// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/row_json.hpp"

#include <algorithm>
#include <utility>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cdc/value_form.hpp"

namespace sluice::cdc {
namespace {

[[gnu::always_inline]] inline void append_value(ColumnType type, std::string_view text, std::string& out) {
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
  std::vector<std::size_t> all;
  std::vector<std::size_t> key;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    all.push_back(i);
    if (columns_[i].key) key.push_back(i);
  }
  row_template_ = ObjectTemplate(columns_, all);
  key_template_ = ObjectTemplate(columns_, key);
  has_key_ = !key.empty();
}

std::optional<std::string> RowJson::key(const Tuple& row) const {
  if (!has_key_) return std::nullopt;
  std::string out;
  append_key(row, out);
  return out;
}

std::string RowJson::unchanged_columns(const Tuple& row) const {
  if (std::ranges::find(row, Cell::Kind::kUnchanged, &Cell::kind) == row.end()) return "";
  return json_text([&](JsonWriter& json) {
    json.begin_array();
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (row[i].kind == Cell::Kind::kUnchanged) json.string(columns_[i].name);
    }
    json.end_array();
  });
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
  const std::size_t start = out.size();
  bool omits_cells = false;
  const auto append_one = [&](std::size_t i) {
    const Cell& cell = row.at(i);
    if (cell.kind == Cell::Kind::kText) return append_value(columns_[i].type, cell.text, out);
    omits_cells = omits_cells || cell.kind == Cell::Kind::kOmitted;
    append_cell(i, cell, out);
  };
  (key_only ? key_template_ : row_template_).append(append_one, out);
  if (!omits_cells) return;
  out.resize(start);
  append_partial_object(row, key_only, out);
}

void RowJson::append_partial_object(const Tuple& row, bool key_only, std::string& out) const {
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if ((key_only && !columns_[i].key) || row.at(i).kind == Cell::Kind::kOmitted) continue;
    append_cell(i, row[i], json.key(columns_[i].name).next_value());
  }
  json.end_object();
}

}  // namespace sluice::cdc
