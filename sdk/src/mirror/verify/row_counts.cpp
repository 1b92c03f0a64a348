// SPDX-License-Identifier: Apache-2.0
#include "row_counts.hpp"

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::mirror {
namespace {

constexpr std::size_t kCountedPageRows = 5000;

std::uint64_t count_table_rows(TableTarget& target, const Context& context, const Table& table, bool exact) {
  std::uint64_t rows = 0;
  std::string cursor;
  do {
    context.throw_if_cancelled();
    RowPage page = target.read(table, {.cursor = cursor, .limit = exact ? kCountedPageRows : 1});
    rows += page.rows.size();
    cursor = std::move(page.cursor);
  } while (exact && !cursor.empty());
  return rows;
}

// A table that accepts any field has those of its first row.
std::vector<std::string> stored_column_names(TableTarget& target, const Table& table, const TableFacts& facts) {
  if (facts.columns) return *facts.columns;
  std::vector<std::string> names;
  const RowPage page = target.read(table, {.limit = 1});
  JsonDocument row;
  for (const JsonValue field : row.parse(page.rows.empty() ? std::string_view("{}") : page.rows.front().values))
    names.emplace_back(field.key());
  return names;
}

void write_table_facts(TableTarget& target, const Context& context, const std::string& name, std::string_view step, JsonWriter& json) {
  try {
    const std::optional<TableFacts> facts = target.inspect(name);
    if (!facts) {
      step == "columns" ? json.key("columns").begin_array().end_array() : json.key("rows").null();
      return;
    }
    Table table{.name = name};
    for (const std::string& column : facts->key.value_or(std::vector<std::string>()))
      table.columns.push_back({.name = column, .key = true});
    if (table.columns.empty()) {
      for (const std::string& column : facts->columns.value_or(std::vector<std::string>())) table.columns.push_back({.name = column});
    }
    if (step == "columns") {
      const std::vector<std::string> names = stored_column_names(target, table, *facts);
      json.key("columns").strings(names);
    } else {
      const std::uint64_t rows = count_table_rows(target, context, table, step == "count");
      json.key("rows").number(rows);
    }
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    json.key("problem").string(error.what());
  }
}

}  // namespace

std::string count_target_rows(TableTarget& target, const Context& context, JsonValue request) {
  const std::string step = compare::text_argument(request["step"], "step");
  if (step != "inspect" && step != "count" && step != "columns") compare::reject_request("`step` must be inspect, count or columns");
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("tables").begin_array();
  for (const JsonValue table : request["tables"]) {
    const std::string topic = to_topic_name(compare::text_argument(table["topic"], "topic"));
    const std::string name = target.name_of({.stream = table["stream"].text(),
                                             .topic = topic,
                                             .database = table["database"].text(),
                                             .schema = table["schema"].text(),
                                             .table = table["name"].text()});
    write_table_facts(target, context, name, step, json.begin_object().key("name").string(name));
    json.end_object();
  }
  json.end_array().end_object();
  return response;
}

}  // namespace sluice::mirror
