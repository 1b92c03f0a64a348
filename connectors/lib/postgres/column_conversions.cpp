// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/column_conversions.hpp"

#include <algorithm>
#include <charconv>
#include <map>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::int64_t kSecondDigitsMax = 6;

std::int64_t scale_of(std::string_view type) {
  std::int64_t scale = 0;
  if (const std::size_t comma = type.find(','); comma != std::string_view::npos)
    std::from_chars(type.data() + comma + 1, type.data() + type.size(), scale);
  return scale;
}

std::int64_t second_digits_of(std::string_view type) {
  return type.find('(') == std::string_view::npos ? kSecondDigitsMax : cutover::type_length(type);
}

}  // namespace

bool is_integer_type(std::string_view type) {
  return type == "smallint" || type == "integer" || type == "bigint";
}

std::string lossless_type(std::string_view mysql_type) {
  // The second type is for UNSIGNED.
  static const std::map<std::string_view, std::pair<const char*, const char*>> kFixed = {
      {"tinyint", {"smallint", "smallint"}},
      {"smallint", {"smallint", "integer"}},
      {"mediumint", {"integer", "integer"}},
      {"int", {"integer", "bigint"}},
      {"bigint", {"bigint", "numeric(20,0)"}},
      {"year", {"smallint", ""}},
      {"float", {"real", "real"}},
      {"double", {"double precision", "double precision"}},
      {"date", {"date", ""}},
      {"time", {"interval", ""}},
      {"enum", {"character varying(255)", ""}},
      {"set", {"text", ""}},
      {"json", {"jsonb", ""}},
      {"uuid", {"uuid", ""}},
      {"inet4", {"inet", ""}},
      {"inet6", {"inet", ""}}};
  const std::string_view base = mysql_type.substr(0, mysql_type.find_first_of("( "));
  const std::int64_t length = cutover::type_length(mysql_type);
  if (const auto fixed = kFixed.find(base); fixed != kFixed.end())
    return mysql_type.find(" unsigned") == std::string_view::npos ? fixed->second.first : fixed->second.second;
  if (base == "decimal") return fmt::format("numeric({},{})", length, scale_of(mysql_type));
  if (base == "bit") return fmt::format("bit({})", length);
  if (base == "char" || base == "varchar") return fmt::format("character varying({})", std::max<std::int64_t>(length, 1));
  if (base == "datetime" || base == "timestamp")
    return fmt::format("timestamp({}) {} time zone", length, base == "datetime" ? "without" : "with");
  return base.ends_with("text") ? "text" : "bytea";
}

std::string usual_type(const cutover::Table& table, const cutover::Column& column) {
  const std::string_view narrow = column.type == "bit(1)" ? "boolean" : column.fits_usual_type ? cutover::narrow_type(column.type) : "";
  // A key that has only 0 and 1 so far is still a number.
  const bool is_number = narrow == "boolean" && column.type != "bit(1)" && table.is_identifier(column);
  return narrow.empty() || is_number ? lossless_type(column.type) : std::string(narrow);
}

bool is_usual_narrowing(std::string_view lossless, std::string_view narrow) {
  if (narrow == "boolean") return lossless == "smallint" || lossless == "bit(1)";
  return (lossless == "numeric(20,0)" && narrow == "bigint") || (lossless == "interval" && narrow == "time without time zone");
}

bool sink_can_write(std::string_view from, std::string_view to, cutover::Dialect source) {
  if (from == to) return true;
  if (to.ends_with("[]")) return false;
  const bool is_numeric = from.starts_with("numeric(");
  if (is_integer_type(from) || is_numeric) {
    if (to.starts_with("numeric")) return to == "numeric" || scale_of(to) >= scale_of(from);
    return scale_of(from) == 0 && (is_integer_type(to) || to == "boolean");
  }
  if (from.starts_with("timestamp")) return to.starts_with("timestamp") && second_digits_of(to) >= second_digits_of(from);
  if (from == "real") return to == "double precision";
  if (from.starts_with("json")) return to.starts_with("json");
  const bool is_text = from == "text" || from.starts_with("character varying");
  if (is_text && (to == "text" || to.starts_with("character varying") || to == "citext" || to.starts_with("json"))) return true;
  if (source != cutover::Dialect::kMysql) return false;
  if (to == "uuid") return is_text || from == "bytea";
  return is_usual_narrowing(from, to);
}

std::string converted_value(const std::string& value, const std::string& from, const std::string& to) {
  if (from == "bytea" && to == "uuid") return fmt::format("encode({}, 'hex')::uuid", value);
  if (from == "bytea" && cutover::is_text_type(to)) return fmt::format("convert_from({}, 'UTF8')::{}", value, to);
  if (from == "boolean" && cutover::is_number_type(to)) return fmt::format("{}::integer::{}", value, to);
  // A cast would drop whole days.
  const bool is_parsed = to == "boolean" || (from == "interval" && to.starts_with("time"));
  return fmt::format("{}{}::{}", value, is_parsed ? "::text" : "", to);
}

}  // namespace sluice::postgres
