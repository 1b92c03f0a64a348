// SPDX-License-Identifier: Apache-2.0
#include "row_counts.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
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

std::string row_count_member(TableTarget& target, const Context& context, const std::string& name, bool exact) {
  try {
    const std::optional<TableFacts> facts = target.inspect(name);
    if (!facts) return R"("rows":null)";
    Table table{.name = name};
    for (const std::string& column : facts->key.value_or(std::vector<std::string>()))
      table.columns.push_back({.name = column, .key = true});
    if (table.columns.empty()) {
      for (const std::string& column : facts->columns.value_or(std::vector<std::string>())) table.columns.push_back({.name = column});
    }
    return fmt::format(R"("rows":{})", count_table_rows(target, context, table, exact));
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    return R"("problem":)" + cdc::json_quote(error.what());
  }
}

}  // namespace

std::string count_target_rows(TableTarget& target, const Context& context, JsonValue request) {
  const std::string step = compare::text_argument(request["step"], "step");
  if (step != "inspect" && step != "count") compare::reject_request("`step` must be inspect or count");
  std::string tables;
  for (const JsonValue table : request["tables"]) {
    const std::string topic = to_topic_name(compare::text_argument(table["topic"], "topic"));
    const std::string name = target.name_of({.stream = table["stream"].text(),
                                             .topic = topic,
                                             .database = table["database"].text(),
                                             .schema = table["schema"].text(),
                                             .table = table["name"].text()});
    tables += fmt::format(R"({}{{"name":{},{}}})", tables.empty() ? "" : ",", cdc::json_quote(name),
                          row_count_member(target, context, name, step == "count"));
  }
  return fmt::format(R"({{"tables":[{}]}})", tables);
}

}  // namespace sluice::mirror
