// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/values/storage.hpp>

namespace sluice::mysql {

// The type of a target column.
struct ColumnType {
  std::string name = {};    // as the server writes it, without an integer's display width
  std::string base = {};    // without arguments and attributes
  std::int64_t length = 0;  // characters, digits, digits of a second, or the bytes of a TEXT or BLOB; 0 if there is none
  std::int64_t scale = 0;
  bool is_unsigned = false;

  // Reads the Type of SHOW COLUMNS.
  [[nodiscard]] static ColumnType parse(std::string_view text);
  // 0 for other types.
  [[nodiscard]] unsigned integer_bits() const;
  // MariaDB's JSON is a string.
  [[nodiscard]] TypeKind kind() const;
  // What a column holds that mysql_sink has created with this type.
  [[nodiscard]] values::Storage storage() const;
  // Whether a JSON column can store the document's nesting and numbers. It is a shortcut for `storage`.
  [[nodiscard]] bool holds_json(std::string_view json) const;
};

// `base` is a ColumnType::base.
[[nodiscard]] bool is_geometry(std::string_view base);
// The notation of a PostgreSQL type that mysql_sink stores as a number only with `native_types`.
[[nodiscard]] Notation postgres_notation(std::string_view source_type, const ColumnType& target);
// The number that stands for such a value, or nothing for invalid text.
[[nodiscard]] std::optional<std::string> notation_literal(std::string_view text, Notation notation);

}  // namespace sluice::mysql
