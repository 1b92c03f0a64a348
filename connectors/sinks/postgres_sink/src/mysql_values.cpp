// SPDX-License-Identifier: Apache-2.0
#include "mysql_values.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/times.hpp>

namespace sluice::postgres {
namespace {

// The text of a message is cut at the start of a character.
std::string excerpt_of(std::string_view text) {
  constexpr std::size_t kBytesMax = 60;
  if (text.size() <= kBytesMax) return std::string(text);
  std::size_t size = kBytesMax;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xC0U) == 0x80U) --size;
  return std::string(text.substr(0, size)) + "...";
}

bool exceeds_integer(std::string_view text, std::string_view type) {
  if (text.empty() || text.find_first_not_of("-0123456789") != std::string_view::npos) return false;
  const std::int64_t limit = type == "smallint" ? INT16_MAX : type == "integer" ? INT32_MAX : INT64_MAX;
  const auto value = values::parse_integer(text);
  return !value || *value > limit || *value < -limit - 1;
}

// MySQL allows the year, month and day 0, and in one mode any day up to 31.
bool is_impossible_date(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;
  const bool is_date = text.size() >= kDateBytes && text[4] == '-' && text[7] == '-';
  return is_date && !sql::is_zero_date(text) && (text.starts_with("0000") || !values::parse_date(text.substr(0, kDateBytes)));
}

bool is_outside_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  const auto hours = colon == std::string_view::npos ? std::nullopt : values::parse_integer(text.substr(0, colon));
  return hours &&
         (text.starts_with('-') || *hours > 24 || (*hours == 24 && text.find_first_of("123456789", colon) != std::string_view::npos));
}

// The type and conversion for ALTER TABLE that make the column hold the value. Empty if it does so already, or if only the server can tell.
std::string wider_type(const Column& column, JsonValue value) {
  constexpr std::ptrdiff_t kUuidDigits = 32;
  const std::string& type = column.base_type;
  const std::string_view text = value.text();
  if (type == "boolean" && value.kind() == JsonKind::kNumber && text != "0" && text != "1")
    return fmt::format("integer USING {}::integer", column.quoted);
  if ((type == "smallint" || type == "integer" || type == "bigint") && exceeds_integer(text, type))
    return exceeds_integer(text, "bigint") ? "numeric(20)" : "bigint";
  if (column.kind == TypeKind::kTimestamp && is_impossible_date(text)) return "text";
  if (type.ends_with("without time zone") && column.kind != TypeKind::kTimestamp && is_outside_day(text)) return "interval";
  if (type != "uuid" || std::ranges::count_if(uuid_text(text), [](unsigned char c) { return std::isxdigit(c) != 0; }) == kUuidDigits)
    return "";
  return text.starts_with("\\x") ? fmt::format("bytea USING uuid_send({})", column.quoted) : "text";
}

std::string row_label(const TargetTable& table, const RowChange& change) {
  std::string key;
  for (const Field& field : change.match_whole_row ? std::span<const Field>() : change.match)
    append_item(key, fmt::format("{} = {}", field.name, excerpt_of(field.value.text())));
  return key.empty() ? "a row of table " + table.sql_name() : fmt::format("the row of table {} with {}", table.sql_name(), key);
}

}  // namespace

bool is_from_mysql(const RowChange& change) {
  return change.is_from_mysql || change.source_columns.find(fmt::format("[\"{}", cdc::kMysqlTypePrefix)) != std::string_view::npos;
}

void check_mysql_values(const TargetTable& table, const RowChange& change) {
  for (const Field& field : change.values) {
    const Column* const column = table.column(field.name);
    if (column == nullptr || column->generated || field.value.is_null()) continue;
    const std::string wider = wider_type(*column, field.value);
    if (wider.empty()) continue;
    // The cut-over adds the identity and the default again.
    const std::string identity = wider.starts_with("numeric")
                                     ? fmt::format("ALTER TABLE {} ALTER {} DROP IDENTITY IF EXISTS; ", table.sql_name(), column->quoted)
                                     : "";
    const std::string drop_default =
        wider.find(" USING ") != std::string::npos ? fmt::format("ALTER {} DROP DEFAULT, ", column->quoted) : "";
    throw RecordError(
        "postgres.record",
        fmt::format("{} has the value {} in column {}, which type {} cannot hold", row_label(table, change),
                    cdc::json_quote(excerpt_of(field.value.text())), column->quoted, column->type),
        {.hint = fmt::format(
             "Correct the value at the source and read the table again, or run {}ALTER TABLE {} {}ALTER {} TYPE {} on the target.",
             identity, table.sql_name(), drop_default, column->quoted, wider)});
  }
}

}  // namespace sluice::postgres
