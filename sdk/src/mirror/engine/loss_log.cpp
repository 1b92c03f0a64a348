// SPDX-License-Identifier: Apache-2.0
#include "loss_log.hpp"

#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/change/table_info.hpp>

namespace sluice::mirror {
namespace {

// Any other type is an OID or comes from MySQL.
bool has_user_defined_type(const TrackedColumn& column) {
  return !column.type.starts_with(cdc::kMysqlTypePrefix) && column.type.find('.') != std::string::npos;
}

std::string type_with_collation(const TrackedColumn& column) {
  std::string text = has_user_defined_type(column) ? "type " + column.type : "";
  if (!column.details.collation.empty()) text += (text.empty() ? "collation " : " with collation ") + column.details.collation;
  return text;
}

}  // namespace

// The daemon has warned a one-off job file before its start.
void LossLog::note_replaced_rows(const TargetName& target) {
  log_once(
      context_.is_one_off() ? LogLevel::kInfo : LogLevel::kWarn,
      fmt::format("replacing the rows of {} that this sink has not written, because `keep_existing_rows` is off [mirror.replaced_rows]",
                  target.label()));
}

void LossLog::note_types(Target& target, const TargetName& name, const std::vector<TrackedColumn>& columns) {
  std::vector<LostType> lost;
  for (const TrackedColumn& column : columns) {
    if (!type_with_collation(column).empty()) lost.push_back({.column = &column});
  }
  if (!lost.empty()) target.review_types(name, lost);
  for (const auto& [column, is_curable] : lost) {
    const bool is_loose = column->details.is_loose;
    log_once(is_curable || is_loose ? LogLevel::kWarn : LogLevel::kInfo,
             fmt::format("column {} of {} has the source's values, but not its {}{}{}", column->name, name.label(),
                         type_with_collation(*column), is_loose ? ", so a search for text in another case can miss rows" : "",
                         is_curable ? "; if queries need it, create it at the target and alter the column" : ""));
  }
}

// Nearly every MySQL table has such columns, so this is no warning.
void LossLog::note_collations(Target& target, const TrackedTable& table, std::string_view collations) {
  if (collations.empty()) return;
  JsonDocument document;
  const JsonValue by_column = document.parse(collations);
  std::vector<TrackedColumn> columns = table.columns;
  std::vector<LostType> lost;
  for (TrackedColumn& column : columns) {
    column.details.collation = by_column[column.name].text();
    if (!column.details.collation.empty()) lost.push_back({.column = &column});
  }
  if (!lost.empty()) target.review_types(table.target, lost);
  std::map<std::string, std::vector<std::string>> names;
  for (const LostType& each : lost) names[each.column->details.collation].push_back(each.column->name);
  for (const auto& [collation, list] : names) {
    log_once(LogLevel::kInfo,
             fmt::format("table {} has the source's values, but not its collation {} for {}{}", table.target.label(), collation,
                         fmt::join(list, ", "), collation.ends_with("_ci") ? ", so a search for text in another case can miss rows" : ""));
  }
}

void LossLog::log_once(LogLevel level, const std::string& text) {
  if (logged_.insert(text).second) context_.log(level, text);
}

}  // namespace sluice::mirror
