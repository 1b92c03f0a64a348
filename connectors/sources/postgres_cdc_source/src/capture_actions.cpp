// SPDX-License-Identifier: Apache-2.0
#include "capture_actions.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/cdc/actions.hpp"
#include "connectors/lib/cdc/snapshot_reason.hpp"

namespace sluice::postgres {
namespace {

std::vector<Key> requested_keys(const TableDefinition& table, const cdc::SnapshotRequest& request) {
  std::vector<std::string> names;
  for (const std::int64_t number : table.key_order) {
    const auto position = std::ranges::find(table.shape.columns, number) - table.shape.columns.begin();
    names.push_back(table.columns.at(static_cast<std::size_t>(position)).name);
  }
  return request.keys(table.name.label(), names, [](std::size_t /*column*/, JsonValue value) -> std::optional<std::string> {
    if (value.kind() != JsonKind::kString && value.text().empty()) return std::nullopt;
    return std::string(value.text());
  });
}

std::string request_snapshot(const cdc::SnapshotRequest& request, const ActionSubject& capture) {
  TableTracker& tracker = capture.session.tracker();
  const CdcState& state = capture.progress.state;
  // The table may be newer than the last look at the catalog.
  static_cast<void>(capture.session.catch_up());
  std::vector<std::shared_ptr<const TableDefinition>> tables;
  std::vector<cdc::SnapshotRequest::Table> captured;
  for (const auto& [oid, table] : tracker.latest().tables) {
    tables.push_back(table);
    captured.push_back({table->name.label(), table->name.schema, table->name.name});
  }
  std::vector<std::string> labels;
  for (const std::size_t i : request.select(captured)) {
    const TableDefinition& table = *tables[i];
    const Oid oid = table.name.oid;
    if (request.has_keys() && table.shape.basis == state.table(oid)->shape->basis) {
      tracker.reread_rows(oid, requested_keys(table, request), /*requested=*/true);
    } else {
      tracker.reread(oid, cdc::kRequestedReason, /*requested=*/true);
    }
    capture.progress.latest.requests[oid] = state.capture->revision;
    labels.push_back(captured[i].label);
  }
  capture.progress.outbox.checkpoint(state);
  capture.session.show_status();
  return cdc::snapshot_response(labels);
}

// A lock timeout here is no reason to reconnect.
std::string filter_of(const ActionSubject& capture, const TableName& table) {
  try {
    return row_filter(capture.session.sql(), capture.config.publication, table.oid);
  } catch (const SqlError& error) {
    throw RecordError(kActionDialect.code, fmt::format("cannot read the row filter of table {}: {}", table.label(), error.what()),
                      {.hint = "Try again."});
  }
}

std::string list_tables(const ActionSubject& capture) {
  std::vector<cdc::ListedTable> tables;
  for (const auto& [oid, table] : capture.session.tracker().latest().tables) {
    const TableName& name = table->name;
    const std::string filter = table->has_row_filter ? filter_of(capture, name) : "true";
    std::string own_members;
    JsonWriter json(own_members, JsonWriter::Text::kUnchecked);
    json.begin_object().key("id").string(std::to_string(oid)).key("partitioned").boolean(table->partitioned);
    json.key("filter").string(filter).end_object();
    tables.push_back({.schema = name.schema,
                      .name = name.name,
                      .topic = capture.config.whole_transactions ? "" : name.topic(capture.config),
                      .state = capture.status.state_of(name.label()),
                      .own_members = std::move(own_members),
                      .excluded = table->excluded_names});
    for (std::size_t i = 0; i < table->columns.size(); ++i) {
      if (!table->shape.excluded.contains(table->shape.columns[i]))
        tables.back().columns.push_back({table->columns[i].name, table->columns[i].key});
    }
  }
  return cdc::tables_response(tables, capture.session.tracker().latest().withheld);
}

}  // namespace

std::string run_action(const ActionRequest& request, const ActionSubject& capture) {
  JsonDocument arguments;
  if (request.name == "snapshot") return request_snapshot({kActionDialect, arguments.parse(request.arguments)}, capture);
  const std::uint64_t current = capture.session.catch_up();
  if (request.name == "tables") return list_tables(capture);
  return cdc::position_response(static_cast<std::int64_t>(current), static_cast<std::int64_t>(capture.progress.stored.position.lsn),
                                capture.session.compared_lsn());
}

}  // namespace sluice::postgres
