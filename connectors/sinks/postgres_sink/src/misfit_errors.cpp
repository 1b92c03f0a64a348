// SPDX-License-Identifier: Apache-2.0
#include "misfit_errors.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/values/numbers.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/value_check.hpp"
#include "statement.hpp"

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

bool is_out_of_range(const Column& column, JsonValue value) {
  return sql::check_fit(value, column, /*has_database_text=*/true) == values::Fit::kReplaced;
}

// The type and conversion for ALTER TABLE that make the column hold the value. Empty if it does so already, or if only the server can tell.
std::string wider_type(const Column& column, JsonValue value) {
  constexpr std::ptrdiff_t kUuidDigits = 32;
  const std::string& type = column.base_type;
  const std::string_view text = value.text();
  if (type == "boolean" && value.kind() == JsonKind::kNumber && text != "0" && text != "1")
    return fmt::format("integer USING {}::integer", column.quoted);
  if (const TypeKind kind = column.storage.kind; is_out_of_range(column, value)) {
    if (values::is_integer_kind(kind)) return values::parse_integer(text) ? "bigint" : "numeric(20)";
    if (values::is_time_kind(kind)) return kind == TypeKind::kTime ? "interval" : "text";
  }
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

void reject_rounded(const TargetTable& table, const Field& field, bool waits) {
  const Column& column = *field.column;
  if (waits) {
    throw ConnectorError(
        "postgres.setup",
        fmt::format("column {} of table {} is {}, which would round a value of the source", column.quoted, table.sql_name(), column.type),
        {.hint = "Give the column the source's type, or set `allow_rounding = true`."});
  }
  if (column.base_type == "date" || column.base_type == "date[]") {
    throw RecordError(
        "postgres.record", fmt::format("the value for the date column {} has a time of day", column.quoted),
        {.hint = fmt::format("Run ALTER TABLE {} ALTER {} TYPE timestamptz{}, and redrive the record. `allow_rounding` drops the time.",
                             table.sql_name(), column.quoted, column.kind == TypeKind::kList ? "[]" : "")});
  }
  throw RecordError("postgres.record", fmt::format("the value for column {} would be rounded to fit {}", column.quoted, column.type),
                    {.hint = "Widen the column, or set `allow_rounding = true`."});
}

void reject_out_of_range(const TargetTable& table, const RowChange& change, bool names_row) {
  for (const Field& field : change.values) {
    const Column* const column = field.column;
    if (column == nullptr || column->generated || field.value.is_null()) continue;
    if (!names_row && column->storage.kind == TypeKind::kString && is_out_of_range(*column, field.value))
      reject_record(fmt::format("column {}: value too long for type {}", column->quoted, column->type));
    if (!names_row) continue;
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
