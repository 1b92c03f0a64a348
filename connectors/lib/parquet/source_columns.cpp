// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/source_columns.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "connectors/lib/parquet/numbers.hpp"
#include "connectors/lib/parquet/schema.hpp"

namespace sluice::parquet {
namespace {

// The OIDs are those of PostgreSQL's pg_type.dat.
struct SourceType {
  std::string_view oid;
  std::string_view array_oid;
  std::string_view type;
};

constexpr auto kSourceTypes = std::to_array<SourceType>({{"16", "1000", "boolean"},
                                                         {"17", "1001", "binary"},
                                                         {"20", "1016", "int64"},
                                                         {"21", "1005", "int32"},
                                                         {"23", "1007", "int32"},
                                                         {"25", "1009", "string"},
                                                         {"114", "199", "json"},
                                                         {"700", "1021", "float"},
                                                         {"701", "1022", "double"},
                                                         {"1042", "1014", "string"},
                                                         {"1043", "1015", "string"},
                                                         {"1082", "1182", "date"},
                                                         {"1083", "1183", "time"},
                                                         {"1114", "1115", "timestamp"},
                                                         {"1184", "1185", "timestamptz"},
                                                         {"1700", "1231", "decimal"},
                                                         {"2950", "2951", "string"},
                                                         {"3802", "3807", "json"}});

// PostgreSQL allows a scale that is negative or above the precision.
std::string decimal_of_modifier(std::string_view text) {
  const std::int64_t modifier = std::max<std::int64_t>(parse_integer(text).value_or(0), 0) - 4;
  if (modifier < 0) return "string";
  const std::int64_t scale = ((modifier & 0x7FF) ^ 0x400) - 0x400;
  const std::int64_t digits = std::max((modifier >> 16) - std::min<std::int64_t>(scale, 0), scale);
  if (digits < 1 || digits > kDecimalDigitsMax) return "string";
  return fmt::format("decimal({},{})", digits, std::max<std::int64_t>(scale, 0));
}

}  // namespace

std::string type_of_source_column(const ColumnDescription& column) {
  const bool has_base = !column.base_type.empty();
  const std::string& oid = has_base ? column.base_type : column.native_type;
  const auto found = std::ranges::find_if(kSourceTypes, [&](const SourceType& type) { return type.oid == oid || type.array_oid == oid; });
  // Debezium's events describe MySQL's TIME as an interval with the base type time, although it can exceed a day.
  if (found == kSourceTypes.end() || column.native_type == "1186") return "string";
  const std::string type =
      found->type == "decimal" ? decimal_of_modifier(has_base ? column.base_modifier : column.native_modifier) : std::string(found->type);
  return found->oid == oid ? type : "list<" + type + '>';
}

}  // namespace sluice::parquet
