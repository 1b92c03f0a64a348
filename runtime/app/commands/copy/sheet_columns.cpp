// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/sheet_columns.hpp"

namespace sluice::app {
namespace {

// As for an interval from another database; see docs/reference/column-types.md.
constexpr const char* kSecondsType = "decimal(22,6)";

bool is_floating_type(std::string_view type) {
  return type == "double" || type == "float";
}

bool is_exact_number_type(std::string_view type) {
  return type.starts_with("decimal") || type.starts_with("int");
}

bool is_time_type(std::string_view type) {
  return type == "time" || type.starts_with("time(");
}

}  // namespace

void choose_duration_type(SurveyedColumn& column, const ColumnFacts* existing, bool may_retype, CopyAddress::Kind destination) {
  using enum CopyAddress::Kind;
  // Another column of numbers may count hours or days. SQLite's types cannot show more than who has created the table.
  const bool has_seconds = existing != nullptr && (destination == kSqlite ? existing->widens && existing->type == "double"
                                                                          : destination == kMysql && existing->type == kSecondsType);
  // Today's cells may all have the format of a time of day.
  column.is_duration = column.is_duration || (has_seconds && is_time_type(column.type));
  if (!column.is_duration || (destination != kPostgres && destination != kMysql && destination != kSqlite)) return;
  column.replaces_type =
      may_retype && existing != nullptr && (existing->type == "string" || (is_time_type(existing->type) && !is_time_type(column.type)));
  if (existing != nullptr && !has_seconds && !column.replaces_type) return;
  const bool gets_seconds = destination != kPostgres;
  column.type = gets_seconds ? kSecondsType : "other";
  column.guess = gets_seconds ? "durations in seconds" : "";
  column.has_text = false;
  column.forced_by = column.padded = column.code = std::nullopt;
}

bool is_interval(const SurveyedColumn& column, const std::string& type) {
  return column.is_duration && type == "other";
}

void add_sheet_forms(const SurveyedColumn& column, const ColumnFacts* existing, CopyAddress::Kind destination,
                     boost::json::object& planned) {
  const std::string_view type = planned.at("type").as_string();
  // A column of numbers with another unit must not take seconds unasked.
  const bool is_number = is_exact_number_type(type) || is_floating_type(type);
  const bool has_other_unit = is_number && existing != nullptr && column.type != kSecondsType;
  if (column.is_duration && !type.starts_with("string") && !has_other_unit) planned["durations"] = true;
  // SQLite's REAL is its decimal too.
  const bool follows_input = existing == nullptr || (destination == CopyAddress::Kind::kSqlite && !is_exact_number_type(existing->type));
  if (column.has_long_numbers && is_exact_number_type(follows_input ? type : std::string_view(existing->type)))
    planned["excel_digits"] = true;
}

}  // namespace sluice::app
