// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include "binlog/column.hpp"

namespace sluice::mysql_cdc {

inline constexpr std::string_view kUnknownCollation = "?";

// A column with the attributes that decide what a migration does to its values.
struct DeclaredColumn : Column {
  // Of text: a collation, or a character set for its default one. Empty for the database's default when the table was created.
  std::string collation = {};
  std::uint32_t size = 0;  // of TEXT and BLOB: 1 for TINY to 4 for LONG, or 0 if unknown
  bool auto_increment = false;
  bool is_generated = false;
  bool is_rounded = false;  // FLOAT(M,D) or DOUBLE(M,D)
  bool in_unique = false;   // it may be part of a unique index

  [[nodiscard]] std::string charset() const { return collation.substr(0, collation.find('_')); }
  [[nodiscard]] bool is_text() const { return type >= Type::kChar && type <= Type::kText; }
  [[nodiscard]] bool has_collation() const { return is_text() || type == Type::kEnum || type == Type::kSet; }
};

struct Partition {
  std::string name = {};  // in lower case
  // The bound of a range, or the values of a list: integers, dates, `null` or `maxvalue`. A value that is not known is empty.
  std::vector<std::string> values = {};
};

// RANGE or LIST partitions on one column.
struct Partitioning {
  enum class Function : std::uint8_t { kNone, kYear, kToDays, kUnixTimestamp };

  std::string column = {};  // empty for a table without such partitions
  Function function = Function::kNone;
  bool is_list = false;
  std::vector<Partition> partitions = {};
};

// A table's definition at the stream's position.
struct Shape {
  std::vector<DeclaredColumn> columns = {};
  std::string collation = {};    // of new columns
  bool has_primary_key = false;  // false if the key is a unique index, or that is not known
  Partitioning partitioning = {};

  [[nodiscard]] Columns plain() const { return {columns.begin(), columns.end()}; }
  // Ignores ASCII case. Null if there is no such column.
  [[nodiscard]] const DeclaredColumn* find(std::string_view name) const;
  // Whether the names, types and key are the same.
  [[nodiscard]] bool has_columns(const Columns& others) const;
  // Assumes the worst of the attributes that a Column lacks.
  [[nodiscard]] static Shape of(const Columns& columns);

  [[nodiscard]] std::string encode() const;
  // Nothing if `value` is missing or invalid.
  [[nodiscard]] static std::optional<Shape> decode(JsonValue value);
};

}  // namespace sluice::mysql_cdc
