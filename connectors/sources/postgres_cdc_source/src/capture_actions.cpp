// SPDX-License-Identifier: Apache-2.0
#include "capture_actions.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/json_document.hpp>

namespace sluice::postgres {
namespace {

[[noreturn]] void reject_action(std::string text, std::string hint) {
  throw RecordError("postgres.action", std::move(text), {.hint = std::move(hint)});
}

// The name is as the status shows it, or else a SQL name or pattern.
std::vector<TableName> named_tables(const Observation& observation, std::string_view name) {
  std::vector<TableName> exact;
  std::vector<TableName> matching;
  const auto pattern = cdc::NamePattern::parse(name);
  for (const auto& [oid, table] : observation.tables) {
    if (table->name.label() == name) exact.push_back(table->name);
    if (pattern && pattern->matches({table->name.schema, table->name.name})) matching.push_back(table->name);
  }
  if (!exact.empty()) return exact;
  if (matching.empty())
    reject_action(fmt::format("table {} is not captured", name), "Write schema.table, as `sluice connector status` shows it.");
  if (matching.size() > 1 && !pattern->has_wildcard())
    reject_action(fmt::format("several schemas have a table {}", name), "Write schema.table.");
  return matching;
}

std::vector<Key> requested_keys(const TableDefinition& table, JsonValue list) {
  if (list.kind() != JsonKind::kArray || table.key_order.empty()) {
    reject_action(fmt::format("`keys` must be an array, and table {} must have a key", table.name.label()), "Leave `keys` out.");
  }
  std::vector<Key> keys;
  for (const JsonValue object : list) {
    Key& key = keys.emplace_back();
    for (const std::int64_t number : table.key_order) {
      const std::string& name =
          table.columns.at(static_cast<std::size_t>(std::ranges::find(table.shape.columns, number) - table.shape.columns.begin())).name;
      const JsonValue value = object[name];
      if (value.kind() != JsonKind::kString && value.text().empty()) {
        reject_action(fmt::format("a key has no value for column {}", quote(name)),
                      R"(Write each key as in the records, such as {"id": 7}.)");
      }
      key.emplace_back(value.text());
    }
  }
  if (keys.size() > kQueuedKeysMax) reject_action(fmt::format("`keys` has more than {} keys", kQueuedKeysMax), "Leave `keys` out.");
  return keys;
}

std::string request_snapshot(JsonValue arguments, const ActionSubject& capture) {
  if (arguments["table"].kind() != JsonKind::kString) reject_action("`table` is missing", R"(Send {"table": "schema.table"}.)");
  TableTracker& tracker = capture.session.tracker();
  const CdcState& state = capture.progress.state;
  // The table may be newer than the last look at the catalog.
  static_cast<void>(capture.session.catch_up());
  std::string names;
  for (const TableName& name : named_tables(tracker.latest(), arguments["table"].text())) {
    const TableDefinition& table = *tracker.latest().tables.at(name.oid);
    if (arguments["keys"].exists() && table.shape.basis == state.table(name.oid)->shape->basis) {
      tracker.reread_rows(name.oid, requested_keys(table, arguments["keys"]), /*requested=*/true);
    } else {
      tracker.reread(name.oid, "it was requested", /*requested=*/true);
    }
    capture.progress.latest.requests[name.oid] = state.capture->revision;
    append_item(names, cdc::json_quote(name.label()), ",");
  }
  capture.progress.outbox.checkpoint(state);
  capture.session.show_status();
  return fmt::format(R"({{"tables":[{}]}})", names);
}

// A lock timeout here is no reason to reconnect.
std::string filter_of(const ActionSubject& capture, const TableName& table) {
  try {
    return row_filter(capture.session.sql(), capture.config.publication, table.oid);
  } catch (const SqlError& error) {
    reject_action(fmt::format("cannot read the row filter of table {}: {}", table.label(), error.what()), "Try again.");
  }
}

std::string list_tables(const ActionSubject& capture) {
  std::string tables;
  for (const auto& [oid, table] : capture.session.tracker().latest().tables) {
    std::string columns;
    for (std::size_t i = 0; i < table->columns.size(); ++i) {
      if (table->shape.excluded.contains(table->shape.columns[i])) continue;
      append_item(columns, fmt::format(R"({{"name":{},"key":{}}})", cdc::json_quote(table->columns[i].name), table->columns[i].key), ",");
    }
    const TableName& name = table->name;
    append_item(tables,
                fmt::format(R"({{"id":"{}","schema":{},"name":{},"topic":{},"state":"{}","partitioned":{},"filter":{},"columns":[{}]}})",
                            oid, cdc::json_quote(name.schema), cdc::json_quote(name.name),
                            cdc::json_quote(capture.config.whole_transactions ? "" : name.topic(capture.config)),
                            capture.status.state_of(name.label()), table->partitioned, cdc::json_quote(filter_of(capture, name)), columns),
                ",");
  }
  return fmt::format(R"({{"tables":[{}]}})", tables);
}

}  // namespace

std::string run_action(const ActionRequest& request, const ActionSubject& capture) {
  JsonDocument arguments;
  if (request.name == "snapshot") return request_snapshot(arguments.parse(request.arguments), capture);
  const std::uint64_t current = capture.session.catch_up();
  if (request.name == "tables") return list_tables(capture);
  return fmt::format(R"({{"current":{},"stored":{}}})", current, capture.progress.stored.position.lsn);
}

}  // namespace sluice::postgres
