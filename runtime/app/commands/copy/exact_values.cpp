// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/exact_values.hpp"

#include <algorithm>

#include <sluice/values/storage.hpp>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

const json::value* column_named(const json::value& table, const json::value& name) {
  const json::array& columns = array_field(table, "columns");
  const auto* const found = std::ranges::find_if(columns, [&](const json::value& column) { return value_field(column, "name") == name; });
  return found == columns.end() ? nullptr : found;
}

// A column whose type Sluice chose keeps its originals beside it.
bool takes_original(const json::value& table, const std::string& source) {
  const json::array& columns = array_field(table, "columns");
  std::vector<std::string> names;
  for (const json::value& column : columns) names.emplace_back(column.at("name").as_string());
  const auto matches = match_column_names({source, values::original_column(source)}, names);
  if (!matches || !matches->front() || matches->back()) return false;
  const json::value& column = columns[*matches->front()];
  return value_field(column, "widens") != true || value_field(column, "type") == "json";
}

// Each type that Parquet stores as a number has a decimal of its own. See docs/reference/column-types.md.
const char* form_of_input(const std::string& input, const json::value& existing, CopyAddress::Kind destination) {
  const std::string native = text_field(existing, "native");
  const std::string type = text_field(existing, "type");
  // The JSON of MariaDB and SQLite is text, so their exports have documents as strings.
  if (type == "json") return destination != CopyAddress::Kind::kPostgres && input == "string" ? nullptr : "json_text";
  if (destination == CopyAddress::Kind::kMysql) {
    if (native.starts_with("bit")) return "number";
    return (native == "time" || native.starts_with("time(")) && input == "decimal(13,6)" ? "elapsed" : nullptr;
  }
  if (destination != CopyAddress::Kind::kPostgres) return nullptr;
  const auto has_year = [](const std::string& text) { return text.contains("date") || text.contains("timestamp"); };
  if (has_year(input) && has_year(type) && value_field(existing, "widens") != true) return "era";
  const bool is_plain_numeric = input.contains("decimal(38,9)") || input.contains("decimal(38,18)");
  if (is_plain_numeric && (type == "decimal" || type == "list<decimal>")) return "padded";
  if (input.contains("decimal(20,0)") && native.starts_with("pg_lsn")) return "lsn";
  const bool is_other = type.contains("other") && !native.starts_with("money");
  if (input.contains("decimal(22,6)") && (is_other || native.starts_with("interval"))) return "interval";
  if (input.contains("decimal(12,6)") && !native.starts_with("interval") && (is_other || native.ends_with("with time zone[]")))
    return "timetz";
  return nullptr;
}

}  // namespace

json::array take_originals(json::value& survey, const json::value& table) {
  json::array originals;
  if (!survey.as_object().contains("columns")) return originals;
  json::array& columns = survey.at("columns").as_array();
  for (json::value& column : columns) {
    const std::string source(column.at("source").as_string());
    const json::value* const original = column_named(survey, json::value(values::original_column(source)));
    if (original == nullptr || !takes_original(table, source)) continue;
    column.as_object()["original"] = original->at("source");
    originals.push_back(*original);
  }
  for (json::value& original : originals) {
    columns.erase(column_named(survey, original.at("name")));
    original.at("name") = nullptr;
  }
  return originals;
}

void plan_exact_values(const json::value& survey, const json::value& table, const json::array& originals, CopyAddress::Kind destination,
                       LoadPlan& plan) {
  const json::array& surveyed = array_field(survey, "columns");
  std::size_t next = 0;
  for (std::size_t i = 0; i < surveyed.size(); ++i) {
    json::object& column = plan.source.at("columns").at(i).as_object();
    if (column.at("name").is_null()) continue;
    json::value& loaded = plan.load.at("columns").at(next++);
    const json::value* const existing = column_named(table, column.at("name"));
    const bool is_new = existing == nullptr || value_field(loaded, "retype") == true;
    const bool is_array = destination == CopyAddress::Kind::kPostgres && (is_new || value_field(*existing, "widens") != true);
    if (is_array && loaded.at("type") == "list<json>") column["form"] = "json_text";
    if (is_new) continue;
    if (const char* const form = form_of_input(text_field(surveyed[i], "type"), *existing, destination)) column["form"] = form;
    // A document travels as text, because a record cannot tell JSON's null from SQL's.
    if (value_field(*existing, "type") == "json") column.at("type") = loaded.at("type") = "other";
  }
  for (const json::value& original : originals) plan.source.at("columns").as_array().push_back(original);
}

}  // namespace sluice::app
