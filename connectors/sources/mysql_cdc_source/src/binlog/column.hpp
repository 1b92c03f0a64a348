// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql_cdc {

using sql::lower_case;

struct TableName {
  std::string database = {};
  std::string table = {};

  [[nodiscard]] std::string sql() const;
  friend auto operator<=>(const TableName&, const TableName&) = default;
};

enum class Type : std::uint8_t {
  kInteger,
  kDecimal,
  kFloat,
  kDouble,
  kBit,
  kYear,
  kDate,
  kTime,
  kDateTime,
  kTimestamp,
  kChar,
  kVarchar,
  kText,
  kBinary,
  kVarbinary,
  kBlob,
  kEnum,
  kSet,
  kJson,
  kGeometry,
  kVector,
  // MariaDB logs these three as BINARY.
  kUuid,
  kInet4,
  kInet6,
  kUnknown
};

// A column, as a table map or the catalog describes it. Both give the same type_name.
struct Column {
  std::string name = {};
  Type type = Type::kUnknown;
  // The bytes of an integer, the digits of a decimal or of a second, or the declared length of BIT, CHAR, VARCHAR, BINARY and VARBINARY.
  std::uint32_t length = 0;
  std::uint32_t scale = 0;
  bool is_unsigned = false;  // integers only
  bool nullable = true;
  std::uint32_t key_position = 0;  // in the primary key, from 1
  std::vector<std::string> labels = {};
  // Only the catalog has these: COLUMN_TYPE, and COLUMN_DEFAULT if it is a constant or CURRENT_TIMESTAMP.
  std::string declared_type = {};
  std::optional<std::string> default_value = {};
  // Only the catalog has these. The ordinal counts from 1, and includes the columns that the user may not see.
  std::string catalog_charset = {};
  std::uint32_t ordinal = 0;
  std::uint32_t expression_digest = 0;  // 0 unless it is generated
  bool is_unnamed = false;              // neither the table map nor the catalog has its name, so its values are never sent
  std::string collation = {};           // only the catalog has it

  // All sizes of TEXT are `text`, and those of BLOB are `blob`.
  [[nodiscard]] std::string type_name() const;
  [[nodiscard]] bool holds_bytes() const {
    return (type >= Type::kBinary && type <= Type::kBlob) || type == Type::kGeometry || type == Type::kVector;
  }
};
using Columns = std::vector<Column>;

// A column without a name. `base` is a type without its arguments, in lower case.
[[nodiscard]] Column column_of_type(std::string_view base);
// Ignores ASCII case. Null if there is no such column.
[[nodiscard]] const Column* find_column(const Columns& columns, std::string_view name);
// The positions of the key's columns, in the order of the index.
[[nodiscard]] std::vector<std::size_t> key_of(const Columns& columns);

}  // namespace sluice::mysql_cdc
