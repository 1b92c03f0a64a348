// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_steps.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

std::string load_json_text(std::string_view text) {
  std::string json;
  append_json_string(text, json);
  return json;
}

std::string loaded_table_json(const LoadedTable& table) {
  std::string key;
  for (const std::string& name : table.key) append_item(key, load_json_text(name));
  std::string columns;
  for (const LoadedTable::Column& column : table.columns) {
    append_item(columns, fmt::format(R"({{"name":{},"type":{},"native":{},"required":{},"generated":{},"widens":{}}})",
                                     load_json_text(column.name), load_json_text(format_type(column.type)), load_json_text(column.native),
                                     column.required, column.generated, column.widens));
  }
  const std::string known =
      table.known ? fmt::format(R"({{"files":{},"last_entry":{}}})", table.known->files, table.known->last_entry) : "null";
  return fmt::format(R"({{"name":{},"exists":{},"has_rows":{},"is_ours":{},"may_hide_references":{},"key":[{}],"columns":[{}],)"
                     R"("known":{}}})",
                     load_json_text(table.name), table.exists, table.has_rows ? fmt::format("{}", *table.has_rows) : "null", table.is_ours,
                     table.may_hide_references, key, columns, known);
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
  if (step == "begin") return fmt::format(R"({{"direct":{}}})", !steps.begin());
  if (step == "status")
    return fmt::format(R"({{"state":"{}"}})", kStates.at(static_cast<std::size_t>(steps.status(request["token"].text()))));
  if (step == "publish") {
    steps.publish(compare::integer_argument<std::uint64_t>(request["rows"].text(), "rows"));
  } else if (step == "forget") {
    steps.forget();
  } else {
    return std::nullopt;
  }
  return "{}";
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
