// SPDX-License-Identifier: Apache-2.0
#include "actions.hpp"

#include <fmt/format.h>
#include <sluice/base64.hpp>

#include <sluice/compare/actions.hpp>
#include <sluice/compare/arguments.hpp>
#include "catalog_check.hpp"
#include "connectors/lib/cdc/actions.hpp"
#include "connectors/lib/cdc/sample_rows.hpp"
#include "connectors/lib/cdc/snapshot_reason.hpp"
#include "connectors/lib/mysql/compared_table.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "snapshot/table_query.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kStateBytesForKeys = 256U << 10U;  // the state has a size limit

std::vector<Key> requested_keys(const Definition& table, const cdc::SnapshotRequest& request) {
  const std::vector<std::size_t> parts = key_of(table.columns);
  std::vector<std::string> names;
  names.reserve(parts.size());
  for (const std::size_t part : parts) names.push_back(table.columns[part].name);
  return request.keys(table.name.sql(), names, [&](std::size_t i, JsonValue value) -> std::optional<std::string> {
    if (value.kind() != JsonKind::kString && value.kind() != JsonKind::kNumber) return std::nullopt;
    return key_text(table.columns[parts[i]], std::string(value.text()));
  });
}

// Returns false if the whole table must be read instead.
bool queue_keys(const CaptureParts& parts, const TableName& name, const cdc::SnapshotRequest& request) {
  State& state = parts.progress.state;
  const Definitions::Pointer table = parts.definitions.current(name);
  if (!request.has_keys() || !table || table->unreadable) return false;
  const std::vector<Key> keys = requested_keys(*table, request);
  if (table->key_index.empty() || state.table(name)->step == Step::kWaiting) return false;
  state.update(name, [&](TableState& t) { t.keys.insert(t.keys.end(), keys.begin(), keys.end()); });
  return state.encode().size() <= kStateBytesForKeys;
}

std::string request_snapshot(const cdc::SnapshotRequest& request, Session& session) {
  const CaptureParts& parts = session.parts();
  std::vector<cdc::SnapshotRequest::Table> captured;
  for (const auto& [name, entry] : parts.definitions.entries()) {
    if (entry.latest->is_table) captured.push_back({parts.selection.label(name), name.database, name.table});
  }
  std::vector<std::string> labels;
  for (const std::size_t i : request.select(captured)) {
    const TableName name{captured[i].container, captured[i].name};
    if (session.tracker().captures(name) && !queue_keys(parts, name, request)) {
      session.tracker().reread(name, cdc::kRequestedReason, TableTracker::Cause::kRequest);
      parts.definitions.invalidate(name);
    }
    labels.push_back(captured[i].label);
  }
  parts.progress.checkpoint();
  session.show_status();
  return cdc::snapshot_response(labels);
}

std::string describe_tables(Session& session, const cdc::StatusBoard& board) {
  const CaptureParts& parts = session.parts();
  session.show_status();
  std::vector<cdc::ListedTable> tables;
  for (const auto& [name, entry] : parts.definitions.entries()) {
    if (!entry.latest->is_table) continue;
    const auto known = parts.progress.state.table(name);
    const Layout layout = Layout::of(known ? *known : TableState{.name = name}, entry.latest->columns, parts.selection);
    tables.push_back({.schema = parts.selection.schema(name),
                      .name = name.table,
                      .topic = session.events().topic(name),
                      .state = board.state_of(parts.selection.label(name))});
    for (const Column& column : layout.columns) tables.back().columns.push_back({column.name, column.key_position != 0});
  }
  return cdc::tables_response(tables);
}

// Only the state knows the earlier names of a table and its columns, so it must have followed the table's last migration.
Columns captured_columns(Server& server, const Selection& selection, const TableName& name, std::string_view stored_base64) {
  const std::string stored = base64_decode(stored_base64).value_or("");
  if (const auto known = stored.empty() ? nullptr : State::decode(stored).table(name)) {
    Layout layout = Layout::of(*known, describe(server, name).columns, selection);
    if (layout.signature == known->signature && !layout.may_leak) return std::move(layout.columns);
  }
  throw RecordError(
      kActionDialect.code,
      fmt::format("the connector has not yet seen the present columns of table {}, which may include an excluded one", name.sql()),
      {.hint = "Try again when the connector is running and has caught up."});
}

std::string all_columns_query(const TableName& name) {
  return fmt::format("SELECT * FROM {} LIMIT 0", name.sql());
}

}  // namespace

std::string run_action(const ActionRequest& request, Session& session, const cdc::StatusBoard& board) {
  if (request.name == "position") {
    const std::int64_t current = session.catch_up();
    return cdc::position_response(current, session.parts().progress.stored.confirmed);
  }
  // A table may be newer than the last look at the catalog.
  session.check_catalog();
  JsonDocument arguments;
  if (request.name == "tables") return describe_tables(session, board);
  return request_snapshot({kActionDialect, arguments.parse(request.arguments)}, session);
}

std::string run_comparison(const Settings& settings, const Context& context, const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const JsonValue stored = arguments["source_state"];
  const bool is_catalog = request.name == compare::kCatalog.name;
  // A one-time read knows no earlier names, so it excludes by the present ones.
  const bool traces_exclusions = !settings.snapshot_only && !(settings.exclude_columns.empty() && settings.exclude_tables.empty());
  if (!is_catalog && traces_exclusions && !stored.exists()) return R"({"needs":"source_state"})";
  if (!is_catalog) debezium::refuse_filtered_comparison(settings.debezium, kActionDialect.code);
  Server server(settings, context);
  mysql::BatchedReads reads(server.sql());
  const Selection selection(settings, server);
  if (is_catalog) return check_source_catalog(settings, server, selection, arguments["tables"].as_bool().value_or(true));
  const auto find = [&](const std::string& schema, const std::string& table) {
    const TableName name = server.fold(TableName{schema.empty() ? selection.database() : schema, table});
    if (!selection.selects(name)) compare::reject_request(fmt::format("table {} is not captured", name.sql()));
    if (const std::string state = base64_decode(stored.text()).value_or(""); traces_exclusions && !state.empty()) {
      const auto known = State::decode(state).table(name);
      if (known && selection.withholds(*known))
        compare::reject_request(fmt::format("table {} was renamed from an excluded table", name.sql()));
    }
    mysql::ComparedTable::ColumnFilter hides;
    if (!settings.exclude_columns.empty()) {
      Columns captured = traces_exclusions ? captured_columns(server, selection, name, stored.text())
                                           : Layout::of({.name = name}, describe(server, name).columns, selection).columns;
      hides = [columns = std::move(captured)](const std::string& column) { return find_column(columns, column) == nullptr; };
    }
    return mysql::CapturedTable{name.database, name.table, std::move(hides)};
  };
  const auto open = [&](const std::string& schema, const std::string& table) {
    const mysql::CapturedTable found = find(schema, table);
    const TableName name{found.database, found.name};
    auto opened = std::make_unique<mysql::ComparedTable>(reads, name.database, name.table, found.hides);
    // The catalog hides the columns that lack a grant, but this statement fails.
    if (request.name == compare::kDescribe.name && settings.exclude_columns.empty()) server.sql().query(all_columns_query(name));
    // The client library would read an abandoned result to its end.
    if (request.name == cdc::kSampleRows.name) server.sql().query(fmt::format("SET SESSION sql_select_limit = {}", cdc::kSampleRowsMax));
    return opened;
  };
  if (request.name == cdc::kSampleRows.name) return cdc::sample_rows(request, open);
  if (request.name == cutover::kSchema.name) return mysql::describe_schema(server.sql(), context, request, find, selection.database());
  const auto foresee = [&](const std::string& schema, const std::string& table) {
    const TableName name = server.fold(TableName{schema.empty() ? selection.database() : schema, table});
    mysql::BatchedReads::Upcoming upcoming{name.database, mysql::ComparedTable::queries(server.sql(), name.table)};
    if (settings.exclude_columns.empty()) upcoming.queries.push_back(all_columns_query(name));
    return upcoming;
  };
  return reads.respond(context, request, foresee, [&](const ActionRequest& one) { return compare::act_on_source(context, one, open); });
}

}  // namespace sluice::mysql_cdc
