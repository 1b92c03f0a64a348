// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_steps.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

void write_loaded_column(const LoadedTable::Column& column, JsonWriter& json) {
  json.begin_object().key("name").string(column.name).key("type").string(format_type(column.type)).key("native").string(column.native);
  json.key("required").boolean(column.required).key("generated").boolean(column.generated).key("widens").boolean(column.widens);
  json.end_object();
}

std::string loaded_table_json(const LoadedTable& table) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("name").string(table.name).key("exists").boolean(table.exists).key("has_rows");
  table.has_rows ? json.boolean(*table.has_rows) : json.null();
  json.key("is_ours").boolean(table.is_ours).key("may_hide_references").boolean(table.may_hide_references);
  json.key("key").strings(table.key).key("columns").begin_array();
  for (const LoadedTable::Column& column : table.columns) write_loaded_column(column, json);
  json.end_array().key("known");
  if (table.known) {
    json.begin_object().key("files").number(table.known->files).key("last_entry").number(table.known->last_entry).end_object();
  } else {
    json.null();
  }
  json.end_object();
  return out;
}

std::string folded_table_name(std::string_view name, bool folds_separators) {
  std::string folded = lower_case(name);
  const auto is_separator = [](char c) { return c == ' ' || c == '-' || c == '.'; };
  if (folds_separators) std::ranges::replace_if(folded, is_separator, '_');
  return folded;
}

}  // namespace

std::optional<std::string> act_on_load(LoadSteps& steps, std::string_view arguments) {
  constexpr auto kStates = std::to_array<std::string_view>({"none", "staged", "published", "unknown"});
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  const std::string step = compare::text_argument(request["step"], "step");
  if (step == "describe") return loaded_table_json(steps.describe(request["is_named"].as_bool().value_or(false)));
  std::string response;
  JsonWriter json(response);
  json.begin_object();
  if (step == "begin") {
    json.key("direct").boolean(!steps.begin());
  } else if (step == "status") {
    json.key("state").string(kStates.at(static_cast<std::size_t>(steps.status(request["token"].text()))));
  } else if (step == "publish") {
    steps.publish(compare::integer_argument<std::uint64_t>(request["rows"].text(), "rows"));
  } else if (step == "forget") {
    steps.forget();
  } else {
    return std::nullopt;
  }
  json.end_object();
  return response;
}

std::string matching_table_name(const std::vector<std::string>& names, const std::string& wanted, bool is_named) {
  for (const bool folds_separators : {false, !is_named}) {
    const auto fold = [&](const std::string& name) { return folded_table_name(name, folds_separators); };
    if (std::ranges::count(names, fold(wanted), fold) != 1) continue;
    const std::string& found = *std::ranges::find(names, fold(wanted), fold);
    return found.starts_with("sluice_") ? wanted : found;
  }
  return wanted;
}

void check_loaded_rows(std::uint64_t found, std::uint64_t expected) {
  if (found != expected) refuse_load(fmt::format("the database has {} of the load's {} rows", found, expected), "Run the command again.");
}

void refuse_filled_table(std::string_view name) {
  refuse_load(fmt::format("table {} already has rows", name), "Pass --replace, --append or --upsert.");
}

void refuse_load(std::string text, std::string hint) {
  throw FatalError("load.refused", std::move(text), {.hint = std::move(hint)});
}

}  // namespace sluice::sql
