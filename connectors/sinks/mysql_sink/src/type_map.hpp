// SPDX-License-Identifier: Apache-2.0
// Chooses the column for each type. README.md has the usual ones.
//
// FLOAT and DOUBLE hold no NaN or infinity, and store -0 as 0. A DECIMAL has at most 65 digits and 30 places, and no NaN; 38 digits, as
// from a CSV file, give DECIMAL(65,S). Dates hold the years 1 to 9999. JSON holds numbers of 65 digits in MySQL, and 31 levels in MariaDB,
// and an array's subscripts must start at 1. A mirror's uuid, varchar(n) and char(n) are VARCHAR, or LONGTEXT above 255 characters or in
// too wide a row. The collation of text also tells trailing spaces apart.
//
// Without native_types, nanosecond times, oversized decimals, enums and intervals are stored as text. Outside a mirror, so are a database's
// arrays, and binary values are base64.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::mysql_sink {

// A PostgreSQL type, with a domain replaced by its base type.
struct SourceType {
  Type type = {.kind = TypeKind::kOther};
  std::uint32_t oid = 0;          // 0 for a user's type, which is taken for an array if its name starts with an underscore
  std::string own_type = {};      // for a column of a MySQL source, if the target can have the same type
  std::string mariadb_type = {};  // the same for a type that only MariaDB has
  Type number = {};               // with `native_types`, it stands for a type such as an interval

  [[nodiscard]] static SourceType of(const sql::TrackedColumn& column);
};

inline constexpr std::string_view kLongText = "longtext";
inline constexpr int kDecimalDigitsMax = 65;
inline constexpr int kDecimalScaleMax = 30;

struct TypeOptions {
  bool narrow_rows = false;  // keep text outside the key out of the row
  bool native_types = false;
  bool has_mariadb_types = false;  // the server has UUID, INET4 and INET6
};

// The target type of each column, spelled like ColumnType::name.
[[nodiscard]] std::vector<std::string> map_types(const std::vector<sql::TrackedColumn>& columns, TypeOptions options);
// A mapped type as it is written in CREATE TABLE and ALTER TABLE.
[[nodiscard]] std::string define_type(std::string_view type, bool key, std::string_view collation);

}  // namespace sluice::mysql_sink
