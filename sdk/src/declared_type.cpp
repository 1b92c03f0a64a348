// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/declared_type.hpp>

namespace sluice {

const Type* declared_type(const TableSchema* declared, std::string_view field, std::size_t position) {
  if (declared == nullptr) return nullptr;
  const bool is_in_order = position < declared->columns.size() && declared->columns[position].name == field;
  const TableColumn* const column = is_in_order ? &declared->columns[position] : declared->find(field);
  return column == nullptr || column->type.kind == TypeKind::kUnknown ? nullptr : &column->type;
}

}  // namespace sluice
