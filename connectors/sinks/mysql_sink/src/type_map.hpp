// SPDX-License-Identifier: Apache-2.0
// The type map of README.md.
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
