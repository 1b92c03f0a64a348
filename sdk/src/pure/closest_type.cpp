// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/closest_type.hpp>

#include <sluice/change/columns_header.hpp>
#include <sluice/change/table.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice::cdc {

std::uint32_t closest_type(std::string_view type, std::string_view modifier, std::string_view base_type, std::string_view base_modifier) {
  if (type_of_column(type, modifier, base_type, base_modifier).kind != TypeKind::kOther) return 0;
  const auto id = static_cast<std::uint32_t>(values::parse_integer(base_type.empty() ? type : base_type).value_or(0));
  if (id == oid::kOid) return oid::kInt8;
  if (id == oid::array_of(oid::kOid)) return oid::array_of(oid::kInt8);
  // Longer bit strings are binary numerals.
  if (id == oid::kBit && (base_type.empty() ? modifier : base_modifier) == "1") return oid::kInt2;
  // Semicolons separate the items of an array of boxes.
  const bool is_list = base_modifier == kTextArrayModifier || (oid::is_array(id) && id != oid::array_of(oid::kBox));
  return is_list ? oid::array_of(oid::kText) : 0;
}

}  // namespace sluice::cdc
