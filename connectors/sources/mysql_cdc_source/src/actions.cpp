// SPDX-License-Identifier: Apache-2.0
#include "actions.hpp"

#include <fmt/format.h>
#include <sluice/base64.hpp>

#include <sluice/compare/actions.hpp>
#include <sluice/compare/arguments.hpp>
#include "connectors/lib/mysql/compared_table.hpp"
#include "snapshot/table_query.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kRequestedKeysMax = 1000;
constexpr std::size_t kStateBytesForKeys = 256U << 10U;  // the state has a size limit

[[noreturn]] void reject_action(std::string text, std::string hint) {
  throw RecordError("mysql.action", std::move(text), {.hint = std::move(hint)});
}

// The name is as the status shows it, or else a SQL name or pattern.
std::vector<TableName> named_tables(const CaptureParts& parts, std::string_view text) {
  std::vector<TableName> found;
  const auto pattern = cdc::NamePattern::parse(text, cdc::NamePattern::Syntax::kMysql);
  for (const auto& [name, entry] : parts.definitions.entries()) {
    if (!entry.latest->is_table) continue;
    if (parts.selection.label(name) == text) return {name};
    if (pattern && pattern->matches({name.database, name.table})) found.push_back(name);
  }
  if (found.empty()) reject_action(fmt::format("table {} is not captured", text), "Write the name as `sluice connector status` shows it.");
  if (found.size() > 1 && !pattern->has_wildcard())
    reject_action(fmt::format("several databases have a table {}", text), "Write database.table.");
  return found;
}

std::vector<Key> requested_keys(const Definition& table, JsonValue list) {
  const std::vector<std::size_t> parts = key_of(table.columns);
  if (list.kind() != JsonKind::kArray || parts.empty())
    reject_action(fmt::format("`keys` must be an array, and table {} must have a key", table.name.sql()), "Leave `keys` out.");
  std::vector<Key> keys;
  for (const JsonValue object : list) {
    Key& key = keys.emplace_back();
    for (const std::size_t part : parts) {
      const Column& column = table.columns[part];
      const JsonValue value = object[column.name];
      const auto text = key_text(column, std::string(value.text()));
      if (!text || (value.kind() != JsonKind::kString && value.kind() != JsonKind::kNumber)) {
        reject_action(fmt::format("a key has no valid value for column {}", quote_name(column.name)),
                      R"(Write each key as in the records, such as {"id": 7}.)");
      }
      key.push_back(*text);
    }
    if (keys.size() > kRequestedKeysMax) reject_action(fmt::format("`keys` has more than {} keys", kRequestedKeysMax), "Leave `keys` out.");
  }
  return keys;
}

// Returns false if the whole table must be read instead.
bool queue_keys(const CaptureParts& parts, const TableName& name, JsonValue list) {
  State& state = parts.progress.state;
  const Definitions::Pointer table = parts.definitions.current(name);
  if (!list.exists() || !table || table->unreadable) return false;
  const std::vector<Key> keys = requested_keys(*table, list);
  if (table->key_index.empty() || state.table(name)->step == Step::kWaiting) return false;
  state.update(name, [&](TableState& t) { t.keys.insert(t.keys.end(), keys.begin(), keys.end()); });
  return state.encode().size() <= kStateBytesForKeys;
}

std::string request_snapshot(JsonValue arguments, Session& session) {
  if (arguments["table"].kind() != JsonKind::kString) reject_action("`table` is missing", R"(Send {"table": "orders"}.)");
  const CaptureParts& parts = session.parts();
  std::string names;
  for (const TableName& name : named_tables(parts, arguments["table"].text())) {
    if (session.tracker().captures(name) && !queue_keys(parts, name, arguments["keys"])) {
      session.tracker().reread(name, "it was requested", TableTracker::Cause::kRequest);
      parts.definitions.invalidate(name);
    }
    sql::append_item(names, cdc::json_quote(parts.selection.label(name)), ",");
  }
  parts.progress.checkpoint();
  session.show_status();
  return fmt::format(R"({{"tables":[{}]}})", names);
}

std::string describe_tables(Session& session, const cdc::StatusBoard& board) {
  const CaptureParts& parts = session.parts();
  session.show_status();
  std::string tables;
  for (const auto& [name, entry] : parts.definitions.entries()) {
    if (!entry.latest->is_table) continue;
    const auto known = parts.progress.state.table(name);
    const Layout layout = Layout::of(known ? *known : TableState{.name = name}, entry.latest->columns, parts.selection);
    std::string columns;
    for (const Column& column : layout.columns)
      sql::append_item(columns, fmt::format(R"({{"name":{},"key":{}}})", cdc::json_quote(column.name), column.key_position != 0), ",");
    sql::append_item(tables,
                     fmt::format(R"({{"schema":{},"name":{},"topic":{},"state":"{}","columns":[{}]}})",
                                 cdc::json_quote(parts.selection.schema(name)), cdc::json_quote(name.table),
                                 cdc::json_quote(session.events().topic(name)), board.state_of(parts.selection.label(name)), columns),
                     ",");
  }
  return fmt::format(R"({{"tables":[{}]}})", tables);
}

// Only the state knows the earlier names of a table and its columns, so it must have followed the table's last migration.
Columns captured_columns(Server& server, const Selection& selection, const TableName& name, std::string_view stored_base64) {
  const std::string stored = base64_decode(stored_base64).value_or("");
  if (const auto known = stored.empty() ? nullptr : State::decode(stored).table(name)) {
    Layout layout = Layout::of(*known, describe(server, name).columns, selection);
    if (layout.signature == known->signature && !layout.may_leak) return std::move(layout.columns);
  }
  reject_action(
      fmt::format("the connector has not yet seen the present columns of table {}, which may include an excluded one", name.sql()),
      "Try again when the connector is running and has caught up.");
}

}  // namespace

std::string run_action(const ActionRequest& request, Session& session, const cdc::StatusBoard& board) {
  if (request.name == "position")
    return fmt::format(R"({{"current":{},"stored":{}}})", session.catch_up(), session.parts().progress.stored.confirmed);
  // A table may be newer than the last look at the catalog.
  session.check_catalog();
  JsonDocument arguments;
  return request.name == "tables" ? describe_tables(session, board) : request_snapshot(arguments.parse(request.arguments), session);
}

std::string run_comparison(const Settings& settings, const Context& context, const ActionRequest& request) {
  JsonDocument document;
  const JsonValue stored = document.parse(request.arguments)["source_state"];
  if (!settings.exclude_columns.empty() && !stored.exists()) return R"({"needs":"source_state"})";
  Server server(settings, context);
  const Selection selection(settings, server);
  return compare::act_on_source(context, request, [&](const std::string& schema, const std::string& table) {
    const TableName name = server.fold(TableName{schema.empty() ? selection.database() : schema, table});
    if (!selection.selects(name)) compare::reject_request(fmt::format("table {} is not captured", name.sql()));
    server.sql().query("USE " + quote_name(name.database));
    mysql::ComparedTable::ColumnFilter hides;
    if (!settings.exclude_columns.empty()) {
      hides = [columns = captured_columns(server, selection, name, stored.text())](const std::string& column) {
        return find_column(columns, column) == nullptr;
      };
    }
    return std::make_unique<mysql::ComparedTable>(server.sql(), name.table, std::move(hides));
  });
}

}  // namespace sluice::mysql_cdc
