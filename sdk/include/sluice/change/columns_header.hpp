// SPDX-License-Identifier: Apache-2.0
// Writes the value of kColumnsHeader. docs/internals/change-protocol.md gives its format, and describe_columns reads it.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/type_details.hpp>

namespace sluice::cdc {

// The base modifier of a column with ColumnEntry::is_text_array.
inline constexpr std::string_view kTextArrayModifier = "array";

struct ColumnEntry {
  std::string name = {};
  oid::Modified type = {};
  std::string type_name = {};              // replaces the OID of a type that PostgreSQL does not have built in
  std::optional<oid::Modified> base = {};  // the built-in type with the same values
  bool is_text_array = false;              // a named type without a base is an array whose items are separated by commas
  bool key = false;
  int key_position = 0;  // from 1; 0 if it is unknown
  bool not_null = false;
  TypeDetails details = {};
};

// The value of ColumnEntry::key_position, given the key's columns in their order.
template <typename Key, typename Column>
[[nodiscard]] int key_position(const Key& key, const Column& column) {
  const auto found = std::ranges::find(key, column);
  return found == key.end() ? 0 : static_cast<int>(found - key.begin()) + 1;
}

// The full form, with seven or eight items for each column.
[[nodiscard]] std::string columns_header(std::span<const ColumnEntry> columns);
// The form without `full_schema`. Use it for checksums, which neither that setting nor NOT NULL may change. Throws RecordError.
[[nodiscard]] std::string short_columns_header(std::string_view header);

}  // namespace sluice::cdc
