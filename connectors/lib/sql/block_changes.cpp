// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/block_changes.hpp"

#include <algorithm>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::sql {

mirror::RowChange& BlockChanges::of_row(const mirror::RowChange& first, const blocks::Template& shape,
                                        std::span<const blocks::Cell> cells) {
  // The row has the same depth as in its record.
  const bool is_nested = !shape.payload.front().text.empty();
  json_.clear();
  JsonWriter json(json_, JsonWriter::Text::kUnchecked);
  if (is_nested) json.begin_array();
  json.begin_object();
  for (std::size_t i = 0; i < cells.size(); ++i) {
    json.key(shape.columns[i]);
    if (cells[i].kind == blocks::CellKind::kQuoted) {
      json.string(cells[i].text);
    } else {
      json.raw(cells[i].kind == blocks::CellKind::kNull ? "null" : cells[i].text);
    }
  }
  json.end_object();
  if (is_nested) json.end_array();
  const JsonValue root = document_.parse(json_);
  change_ = first;
  std::size_t count = 0;
  const auto second = ++root.begin();
  bool is_intact = !is_nested || second == root.end();
  for (const JsonValue value : is_nested ? *root.begin() : root) {
    is_intact = is_intact && count < cells.size() && value.key() == shape.columns[count];
    if (is_intact) change_.values[count++].value = value;
  }
  if (!is_intact || count != cells.size()) throw RecordError(std::string(record_error_), "a cell of a row block is not one JSON value");
  for (mirror::Field& key : change_.match) {
    if (const auto value = std::ranges::find(change_.values, key.name, &mirror::Field::name); value != change_.values.end()) key = *value;
  }
  return change_;
}

}  // namespace sluice::sql
