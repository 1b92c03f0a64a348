// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/row_describer.hpp>

#include <algorithm>

namespace sluice {

const Type* declared_type(const TableSchema* declared, std::string_view field, std::size_t position) {
  if (declared == nullptr) return nullptr;
  const bool is_in_order = position < declared->columns.size() && declared->columns[position].name == field;
  const TableColumn* const column = is_in_order ? &declared->columns[position] : declared->find(field);
  return column == nullptr || column->type.kind == TypeKind::kUnknown ? nullptr : &column->type;
}

Type RowDescriber::type_of(const TableSchema* declared, std::string_view name, JsonValue value, std::size_t position) const {
  const Type* const type = declared_type(declared, name, position);
  return type != nullptr ? *type : values::infer_type(value, rule_);
}

const TableSchema& RowDescriber::describe(const TableSchema* declared, JsonValue row) {
  bool is_started = declared == nullptr;
  if (is_started) {
    row_.name.clear();
    row_.columns.clear();
    row_.has_database_text = false;
  }
  std::size_t position = 0;
  for (const JsonValue field : row) {
    if (declared_type(declared, field.key(), position++) != nullptr) continue;
    if (!is_started) row_ = *declared;
    is_started = true;
    const auto listed = row_.columns.begin() + (declared != nullptr ? std::ssize(declared->columns) : 0);
    const auto column = std::ranges::find(row_.columns.begin(), listed, field.key(), &TableColumn::name);
    if (column != listed) {
      column->type = values::infer_type(field, rule_);
    } else {
      row_.columns.push_back({.name = std::string(field.key()), .type = values::infer_type(field, rule_)});
    }
  }
  return is_started ? row_ : *declared;
}

}  // namespace sluice
