// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/name_filter.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <re2/re2.h>

namespace sluice::debezium {

RegexList::RegexList(const std::vector<std::string>& expressions, const char* pointer) {
  RE2::Options options(RE2::Quiet);
  options.set_case_sensitive(false);
  for (const std::string& text : expressions) {
    const auto& expression = expressions_.emplace_back(std::make_shared<const RE2>(text, options));
    if (!expression->ok()) throw ConfigError(pointer, fmt::format("`{}` is not a valid regular expression: {}", text, expression->error()));
  }
}

bool RegexList::matches(const std::string& name) const {
  return std::ranges::any_of(expressions_, [&](const auto& expression) { return RE2::FullMatch(name, *expression); });
}

NameFilter::NameFilter(const cdc::DebeziumSettings& settings)
    : signal_table_(settings.signal_table),
      schemas_{{settings.schema_include_list, "/debezium/schema_include_list"},
               {settings.schema_exclude_list, "/debezium/schema_exclude_list"}},
      tables_{{settings.table_include_list, "/debezium/table_include_list"}, {settings.table_exclude_list, "/debezium/table_exclude_list"}},
      columns_{{settings.column_include_list, "/debezium/column_include_list"},
               {settings.column_exclude_list, "/debezium/column_exclude_list"}} {}

bool NameFilter::selects_table(const std::string& schema, const std::string& table) const {
  if (!filters_tables()) return true;
  const std::string name = schema + '.' + table;
  return name == signal_table_ || (schemas_.selects(schema) && tables_.selects(name));
}

bool NameFilter::selects_column(const std::string& schema, const std::string& table, const std::string& column) const {
  return !columns_.is_set() || columns_.selects(fmt::format("{}.{}.{}", schema, table, column));
}

void refuse_filtered_comparison(const cdc::DebeziumSettings& settings, const char* code) {
  if (!settings.filters_columns()) return;
  throw RecordError(code, "tables cannot be compared or described while a column list in `debezium` is set",
                    {.hint = "Use `exclude_columns` instead."});
}

}  // namespace sluice::debezium
