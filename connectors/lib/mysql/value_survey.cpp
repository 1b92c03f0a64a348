// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/value_survey.hpp"

#include <algorithm>
#include <limits>

#include <fmt/format.h>

#include "connectors/lib/cutover/expression.hpp"
#include "connectors/lib/mysql/schema_reader.hpp"

namespace sluice::mysql {
namespace {

constexpr std::uint64_t kSurveyNs = 240'000'000'000;  // an action ends after 300 s
constexpr unsigned kMysqlQueryTimeout = 3024;
constexpr unsigned kMariadbQueryTimeout = 1969;

// The condition for a value that the narrow type cannot hold.
std::string misfit_condition(const cutover::Column& column, const std::string& value) {
  const std::string_view type = cutover::narrow_type(column.type);
  if (type == "boolean") return fmt::format("{0} < 0 OR {0} > 1", value);
  if (type == "bigint") return fmt::format("{} > {}", value, std::numeric_limits<std::int64_t>::max());
  return fmt::format("{0} < TIME'00:00:00' OR {0} >= TIME'24:00:00'", value);
}

bool leads_index(const cutover::Table& table, const cutover::Column& column) {
  return std::ranges::any_of(table.indexes, [&](const cutover::Index& index) { return index.parts.at(0).column == column.name; });
}

// The values that new rows would get.
bool has_misfit_default(Connection& sql, const cutover::Column& column) {
  if (column.sequence.last_value == std::numeric_limits<std::int64_t>::max()) return true;
  const auto parsed = cutover::Expression::parse(column.default_value, cutover::Dialect::kMysql);
  if (!parsed || parsed->constant() == nullptr) return false;
  const std::string value =
      fmt::format("CAST({} AS {})", sql.literal(parsed->constant()->text), column.type.starts_with("time") ? "TIME(6)" : "DECIMAL(20)");
  return sql.query("SELECT " + misfit_condition(column, value)).at(0).at(0) == "1";
}

}  // namespace

ValueSurvey::ValueSurvey(Connection& sql, const Context& context)
    : sql_(sql), context_(context), deadline_ns_(context.monotonic_ns() + kSurveyNs) {}

void ValueSurvey::add_to(cutover::Table& table, const std::string& name) {
  const Place place{sql_.query("SELECT DATABASE()").at(0).at(0), name};
  std::vector<cutover::Column*> scanned;
  std::vector<std::string> conditions;
  for (cutover::Column& column : table.columns) {
    if (cutover::narrow_type(column.type).empty() || has_misfit_default(sql_, column) || refers_to_misfit(place, table, column)) continue;
    std::string condition = misfit_condition(column, quote_name(column.name));
    if (leads_index(table, column)) {
      column.fits_usual_type = !find_any(place, {condition}, /*has_index=*/true).front();
    } else {
      scanned.push_back(&column);
      conditions.push_back(std::move(condition));
    }
  }
  const std::vector<bool> found = find_any(place, conditions, /*has_index=*/false);
  for (std::size_t i = 0; i < scanned.size(); ++i) scanned[i]->fits_usual_type = !found[i];
  if (name == sql::lower_case(name)) return;
  const auto is_namesake = [&](const std::vector<std::string>& row) { return row.at(0) != name && sql::same_ignoring_case(row[0], name); };
  table.has_namesake = std::ranges::any_of(sql_.query("SHOW TABLES"), is_namesake);
}

// A wrong guess loses nothing, because the sink rejects a value that does not fit.
std::vector<bool> ValueSurvey::find_any(const Place& place, const std::vector<std::string>& conditions, bool has_index) {
  std::vector<bool> found(conditions.size());
  const std::uint64_t left_ms = (deadline_ns_ - std::min(deadline_ns_, context_.monotonic_ns())) / 1'000'000;
  if (conditions.empty() || (left_ms == 0 && !has_index)) return found;
  std::string list;
  for (const std::string& condition : conditions) sql::append_item(list, fmt::format("MAX({})", condition));
  const std::string table = quote_name(place.database) + '.' + quote_name(place.table);
  const std::string scan = sql_.is_mariadb() ? fmt::format("SET STATEMENT max_statement_time = {}e-3 FOR SELECT", left_ms)
                                             : fmt::format("SELECT /*+ MAX_EXECUTION_TIME({}) */", left_ms);
  try {
    const Connection::Rows rows = sql_.query(has_index ? fmt::format("SELECT 1 FROM {} WHERE {} LIMIT 1", table, conditions.front())
                                                       : fmt::format("{} {} FROM {}", scan, list, table));
    for (std::size_t i = 0; !rows.empty() && i < found.size(); ++i) found[i] = rows[0].at(i) == "1";
  } catch (const ServerError& error) {
    if (error.number() != kMysqlQueryTimeout && error.number() != kMariadbQueryTimeout) throw;
  }
  return found;
}

bool ValueSurvey::refers_to_misfit(const Place& place, const cutover::Table& table, const cutover::Column& column) {
  return std::ranges::any_of(table.foreign_keys, [&](const cutover::ForeignKey& key) {
    const auto position = static_cast<std::size_t>(std::ranges::find(key.columns, column.name) - key.columns.begin());
    return position < key.parent_columns.size() &&
           has_misfit({key.parent_schema.empty() ? place.database : key.parent_schema, key.parent}, key.parent_columns[position]);
  });
}

// A table that the user may not read is not copied either.
bool ValueSurvey::has_misfit(const Place& place, const std::string& column) {
  const std::string table_name = quote_name(place.database) + '.' + quote_name(place.table);
  const auto [known, is_new] = misfits_.try_emplace(table_name + quote_name(column), false);
  if (!is_new) return known->second;
  try {
    const cutover::Table table = parse_create_table(sql_, place.table, sql_.query("SHOW CREATE TABLE " + table_name).at(0).at(1));
    const cutover::Column* const parent = table.column(column);
    if (parent == nullptr || cutover::narrow_type(parent->type).empty()) return false;
    known->second = has_misfit_default(sql_, *parent) ||
                    find_any(place, {misfit_condition(*parent, quote_name(parent->name))}, leads_index(table, *parent)).front() ||
                    refers_to_misfit(place, table, *parent);
  } catch (const ServerError& error) {
    if (!error.sqlstate().starts_with("42")) throw;
  }
  return known->second;
}

}  // namespace sluice::mysql
