// SPDX-License-Identifier: Apache-2.0
// The type map of README.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "array_json.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::mysql_sink {

// A PostgreSQL type, with a domain replaced by its base type.
struct SourceType {
  enum class Family : std::uint8_t {
    kOther,  // known only by its text
    kBool,
    kSmallint,
    kInteger,
    kBigint,
    kReal,
    kDouble,
    kNumeric,
    kMoney,
    kText,
    kPadded,
    kBytes,
    kDate,
    kTimestamp,
    kTime,
    kUuid,
    kJson,
    kArray,
    kUserArray,  // probably an array, because its name starts with an underscore
  };
  Family family = Family::kOther;
  int modifier = -1;
  ArrayElement element = ArrayElement::kString;
  std::string own_type = {};  // for a column of a MySQL source, if the target can have the same type

  [[nodiscard]] static SourceType of(const sql::TrackedColumn& column);
};

inline constexpr std::string_view kLongText = "longtext";

// The target type of each column, spelled like ColumnType::name. `narrow_rows` keeps text outside the key out of the row.
[[nodiscard]] std::vector<std::string> map_types(const std::vector<sql::TrackedColumn>& columns, bool narrow_rows = false);
// A mapped type as it is written in CREATE TABLE and ALTER TABLE.
[[nodiscard]] std::string define_type(std::string_view type, bool key, std::string_view collation);

}  // namespace sluice::mysql_sink
