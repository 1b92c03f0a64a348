// SPDX-License-Identifier: Apache-2.0
#include "change_decoder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include <sluice/change/table_info.hpp>

namespace sluice::clickhouse_sink {
namespace {

void append_member(JsonValue member, std::string& out) {
  append_json_string(member.key(), out);
  member.append_json(out += ':');
  out += ',';
}

bool has_member(std::span<const JsonValue> members, std::string_view name) {
  return std::ranges::find(members, name, &JsonValue::key) != members.end();
}

// With another sorting key, an update would leave its old row behind, or different rows would merge.
std::string key_of(const Table& table, std::span<const JsonValue> members) {
  const auto is_member = [&](const std::string& column) { return has_member(members, column); };
  if (members.size() != table.key.size() || !std::ranges::all_of(table.key, is_member)) {
    std::vector<std::string_view> names;
    for (const JsonValue member : members) names.push_back(member.key());
    throw TransientError(
        "clickhouse.table",
        fmt::format("{} is sorted by ({}), but the source's key is ({})", table.name, fmt::join(table.key, ", "), fmt::join(names, ", ")),
        {.hint = "create the table again, with exactly the key's columns in ORDER BY"});
  }
  std::string key;
  for (const std::string& column : table.key) {
    const JsonValue member = *std::ranges::find(members, column, &JsonValue::key);
    table.check_value(member);
    append_member(member, key);
  }
  return key;
}

void append_values(const Settings& settings, const Table& table, const ChangeEvent& event, Change& row) {
  for (const JsonValue value : event.values) {
    if (value.key() == kVersionColumn || value.key() == kDeletedColumn) {
      throw RecordError("clickhouse.rejected", fmt::format("the source has a column {}, which the sink uses", value.key()),
                        {.hint = "exclude the column, or rename it with a transform"});
    }
    if (!table.columns.contains(value.key())) {
      if (settings.ignore_unknown_fields) continue;
      throw TransientError("clickhouse.missing_column", fmt::format("{} has no column {}", table.name, value.key()),
                           {.hint = "add or rename the column with ALTER TABLE, or set ignore_unknown_fields"});
    }
    if (std::ranges::find(table.key, value.key()) != table.key.end()) continue;
    table.check_value(value);
    append_member(value, row.values);
  }
}

void describe_unchanged(const Table& table, const Record& record, const ChangeEvent& event, Change& row) {
  for (const JsonValue value : event.envelope["after"]) {
    const bool is_key = std::ranges::find(table.key, value.key()) != table.key.end();
    if (!is_key && !has_member(event.values, value.key()) && table.columns.contains(value.key())) row.unchanged.emplace_back(value.key());
  }
  row.row_may_be_missing = cdc::row_may_be_missing(record);
  for (const std::string& column : table.key) {
    const char* const separator = row.key_columns.empty() ? "" : ", ";
    row.key_columns += separator + quote_identifier(column);
    row.key_structure += fmt::format("{}{} {}", separator, quote_identifier(column), table.columns.at(column).type);
  }
}

}  // namespace

void decode_row_event(const Settings& settings, const Table& table, const Record& record, const ChangeEvent& event, const Change& common,
                      std::vector<Change>& changes) {
  if (event.match_whole_row)
    throw RecordError("clickhouse.rejected", "the change event has no key", {.hint = "give the table a primary key"});
  Change removal = common;
  removal.kind = Change::Kind::kDelete;
  removal.key = key_of(table, event.match);
  if (event.operation != ChangeOperation::kDelete) {
    Change row = common;
    ++row.version;
    row.key = removal.key;
    if (event.changes_key) {
      JsonDocument document;
      std::vector<JsonValue> members;
      for (const JsonValue member : document.parse(record.key_or_empty())) members.push_back(member);
      row.key = key_of(table, members);
    }
    append_values(settings, table, event, row);
    if (event.is_partial) {
      row.old_key = removal.key;
      describe_unchanged(table, record, event, row);
    }
    changes.push_back(std::move(row));
  }
  if (event.operation == ChangeOperation::kDelete || event.changes_key) changes.push_back(std::move(removal));
}

}  // namespace sluice::clickhouse_sink
