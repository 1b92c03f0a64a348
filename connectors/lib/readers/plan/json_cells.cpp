// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/json_cells.hpp"

#include <algorithm>
#include <set>

#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {
namespace {

bool is_json_space(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

// Removes `token` and the spaces after it.
bool take_json_token(std::string_view& rest, std::string_view token) {
  if (!rest.starts_with(token)) return false;
  rest.remove_prefix(token.size());
  while (!rest.empty() && is_json_space(rest.front())) rest.remove_prefix(1);
  return true;
}

bool take_json_scalar(std::string_view& rest, blocks::Cell& cell) {
  if (rest.empty() || rest.front() == '[' || rest.front() == '{') return false;
  std::size_t size = 0;
  if (rest.front() == '"') {
    const std::size_t closing = rest.find('"', 1);
    if (closing == std::string_view::npos) return false;
    cell.kind = blocks::CellKind::kQuoted;
    cell.text = rest.substr(1, closing - 1);
    size = closing + 1;
  } else {
    size = std::ranges::find_if(rest, [](char c) { return c == ',' || c == '}' || is_json_space(c); }) - rest.begin();
    const bool is_null = rest.substr(0, size) == "null";
    cell.kind = is_null ? blocks::CellKind::kNull : blocks::CellKind::kBare;
    cell.text = rest.substr(0, is_null ? 0 : size);
  }
  rest.remove_prefix(size);
  return size > 0 && take_json_token(rest, "");
}

}  // namespace

bool JsonCells::set(std::string_view text) {
  if (!is_uniform_) return false;
  text_ = text;
  if (!names_.empty() && split(text)) return true;
  const JsonValue row = parse_json_row(document_, text);
  is_uniform_ = (!names_.empty() || take_names(row)) && take_values(row);
  return is_uniform_;
}

[[gnu::flatten]] bool JsonCells::split(std::string_view text) {
  if (text.find('\\') != std::string_view::npos || !take_json_token(text, "{")) return false;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    if (i > 0 && !take_json_token(text, ",")) return false;
    if (!take_json_token(text, quoted_names_[i]) || !take_json_token(text, ":") || !take_json_scalar(text, cells_[i])) return false;
    bytes += cells_[i].text.size();
  }
  bytes_ = bytes;
  return take_json_token(text, "}") && text.empty();
}

bool JsonCells::take_names(JsonValue row) {
  for (const JsonValue member : row) quoted_names_.push_back(json_quoted(names_.emplace_back(member.key())));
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
