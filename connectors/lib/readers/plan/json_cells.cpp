// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/json_cells.hpp"

#include <set>

#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {

bool JsonCells::set(std::string_view text) {
  if (!is_uniform_) return false;
  const JsonValue row = parse_json_row(document_, text);
  text_ = text;
  is_uniform_ = (!names_.empty() || take_names(row)) && take_values(row);
  return is_uniform_;
}

bool JsonCells::take_names(JsonValue row) {
  for (const JsonValue member : row) names_.emplace_back(member.key());
  cells_.resize(names_.size());
  const std::set<std::string_view> distinct(names_.begin(), names_.end());
  return !names_.empty() && names_.size() <= blocks::kColumnsMax && distinct.size() == names_.size();
}

bool JsonCells::take_values(JsonValue row) {
  using enum blocks::CellKind;
  std::size_t count = 0;
  bytes_ = 0;
  for (const JsonValue member : row) {
    const JsonKind kind = member.kind();
    if (count == names_.size() || member.key() != names_[count] || kind == JsonKind::kArray || kind == JsonKind::kObject) return false;
    blocks::Cell& cell = cells_[count++];
    cell.kind = kind == JsonKind::kNull ? kNull : kind == JsonKind::kString ? kQuoted : kBare;
    cell.text = member.text();
    bytes_ += cell.text.size();
  }
  return count == names_.size();
}

[[gnu::flatten]] void JsonCells::add_cells(blocks::Builder& builder) const {
  for (std::size_t i = 0; const blocks::Cell& cell : cells_) builder.add(i++, cell.kind, cell.text);
}

}  // namespace sluice::readers
