// SPDX-License-Identifier: Apache-2.0
// How a mirror stores names and characters that PostgreSQL does not accept.
#pragma once

#include <string_view>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/reserved_names.hpp"

namespace sluice::postgres {

// U+2400 SYMBOL FOR NULL, which stands for a NUL character with the sink's `replace_nul`.
inline constexpr std::string_view kNulSymbol = "\xE2\x90\x80";

// Cuts a UTF-8 name as PostgreSQL cuts an identifier, so a query that spells out the whole name finds the object.
[[nodiscard]] constexpr std::string_view stored_name(std::string_view name) {
  if (name.size() <= kIdentifierBytesMax) return name;
  std::size_t size = kIdentifierBytesMax;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xC0U) == 0x80U) --size;
  return name.substr(0, size);
}

using sql::is_system_column;

// The same for a column, whose name may also be that of a system column.
[[nodiscard]] constexpr std::string_view stored_column_name(std::string_view name) {
  return is_system_column(name) ? sql::system_column_replacement(name) : stored_name(name);
}

// Whether a column of this type, as format_type writes it, stores a string as it is.
[[nodiscard]] constexpr bool is_string_type(std::string_view type) {
  return !type.ends_with("[]") && (type == "text" || type.starts_with("character") || type == "bpchar" || type.ends_with("citext") ||
                                   type == "name" || type == "xml");
}

}  // namespace sluice::postgres
