// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/exact_values.hpp"

#include <algorithm>
#include <iterator>
#include <set>

#include <sluice/values/storage.hpp>

#include "runtime/app/commands/copy/column_names.hpp"

namespace sluice::app {
namespace {

// A column whose type Sluice chose keeps its originals beside it.
bool takes_original(const TableFacts& table, const std::string& source) {
  const auto matches = match_column_names({source, values::original_column(source)}, table.column_names());
  if (!matches || !matches->front() || matches->back()) return false;
  const ColumnFacts& column = table.columns[*matches->front()];
  return !column.widens || column.type == "json";
}

}  // namespace

// Each type that Parquet stores as a number has a decimal of its own. See docs/reference/column-types.md.
const char* form_of_input(const std::string& input, const ColumnFacts& existing, CopyAddress::Kind destination) {
  const std::string& native = existing.native;
  const std::string& type = existing.type;
  // The JSON of MariaDB and SQLite is text, so their exports have documents as strings.
  if (type == "json") return destination != CopyAddress::Kind::kPostgres && input == "string" ? nullptr : "json_text";
  if (destination == CopyAddress::Kind::kMysql) {
    if (native.starts_with("bit")) return "number";
    return (native == "time" || native.starts_with("time(")) && input == "decimal(13,6)" ? "elapsed" : nullptr;
  }
  if (destination != CopyAddress::Kind::kPostgres) return nullptr;
  const auto has_year = [](const std::string& text) { return text.contains("date") || text.contains("timestamp"); };
  if (has_year(input) && has_year(type) && !existing.widens) return "era";
  const bool is_plain_numeric = input.contains("decimal(38,9)") || input.contains("decimal(38,18)");
  if (is_plain_numeric && (type == "decimal" || type == "list<decimal>")) return "padded";
  if (input.contains("decimal(20,0)") && native.starts_with("pg_lsn")) return "lsn";
  const bool is_other = type.contains("other") && !native.starts_with("money");
  if (input.contains("decimal(22,6)") && (is_other || native.starts_with("interval"))) return "interval";
  if (input.contains("decimal(12,6)") && !native.starts_with("interval") && (is_other || native.ends_with("with time zone[]")))
    return "timetz";
  return nullptr;
}

std::vector<SurveyedColumn> take_originals(std::vector<SurveyedColumn>& columns, const TableFacts& table) {
  std::set<std::string> sources;
  for (const SurveyedColumn& column : columns) sources.insert(column.source);
  std::set<std::string> taken;
  for (SurveyedColumn& column : columns) {
    const std::string original = values::original_column(column.source);
    if (!sources.contains(original) || !takes_original(table, column.source)) continue;
    column.raw["original"] = original;
    taken.insert(original);
  }
  const auto is_taken = [&](const SurveyedColumn& column) { return column.is_blank || taken.contains(column.source); };
  std::vector<SurveyedColumn> originals;
  std::ranges::copy_if(columns, std::back_inserter(originals), is_taken);
  std::erase_if(columns, is_taken);
  for (SurveyedColumn& original : originals) original.raw["name"] = nullptr;
  return originals;
}

}  // namespace sluice::app
