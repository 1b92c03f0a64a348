// SPDX-License-Identifier: Apache-2.0
#include "table_source.hpp"

#include <sluice/json_writer.hpp>

#include "compared_collection.hpp"
#include "connectors/lib/mongodb/document_table.hpp"
#include "definitions.hpp"
#include "one_time_view.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr cdc::SnapshotRequest::Dialect kActionDialect{
    .code = "mongodb.action", .syntax = cdc::NamePattern::Syntax::kMysql, .container = "database", .example = "orders"};

std::string check_catalog(Database& database) {
  const Catalog catalog = database.catalog();
  cdc::CatalogCheck check;
  for (const auto& [name, id] : catalog.ids) check.tables.push_back({.schema = "", .name = name});
  for (const auto& [name, problem] : catalog.unreadable) check.tables.push_back({.schema = "", .name = name, .problem = problem});
  return check.json();
}

}  // namespace

TableSource::TableSource(const Settings& settings, Context& context)
    : settings_(settings), context_(context), emitter_settings_(emitter_settings(settings)) {}

void TableSource::open(std::optional<std::string_view> state) {
  if (!settings_.snapshot_only) return capture_.emplace(settings_, emitter_settings_, context_, rows_, state).open();
  const auto view = [this] { return std::make_unique<OneTimeView>(settings_, context_, rows_); };
  one_time_.emplace(emitter_settings_, context_, cdc::OneTimeRead::Database{"mongodb", kActionDialect, view, /*has_snapshots=*/false})
      .open(state);
}

void TableSource::poll(const PollRequest& request, SourceWriter& writer) {
  rows_.limit_records(request.max_record_bytes);
  one_time_ ? one_time_->poll(request, writer) : capture_->poll(request, writer);
}

std::string TableSource::act(const ActionRequest& request) {
  if (one_time_) return one_time_->act(request);
  if (request.name == "position") return capture_->position();
  return request.name == "tables" ? list_tables() : request_snapshot(request);
}

std::string TableSource::request_snapshot(const ActionRequest& request) {
  JsonDocument arguments;
  const cdc::SnapshotRequest wanted(kActionDialect, arguments.parse(request.arguments));
  const std::string database = mirrored_database(settings_);
  std::vector<cdc::SnapshotRequest::Table> captured;
  for (const auto& [name, id] : capture_->refresh_catalog().ids) captured.push_back({.label = name, .container = database, .name = name});
  std::vector<std::string> names;
  for (const std::size_t index : wanted.select(captured)) names.push_back(captured[index].name);
  if (!wanted.has_keys()) {
    capture_->request_snapshots({names.begin(), names.end()});
    return cdc::snapshot_response(names);
  }
  const auto valid_key = [](std::size_t /*column*/, JsonValue key) {
    return mongodb::id_of_key(key.text()) ? std::optional<std::string>(key.text()) : std::nullopt;
  };
  std::vector<std::string> keys;
  for (const auto& key : wanted.keys(names.front(), {std::string(mongodb::kKeyColumn)}, valid_key)) keys.push_back(key.front());
  for (const std::string& name : names) capture_->request_documents(name, keys);
  return cdc::snapshot_response(names);
}

std::string TableSource::list_tables() {
  const std::string database = mirrored_database(settings_);
  std::vector<cdc::ListedTable> tables;
  for (const auto& [name, id] : capture_->refresh_catalog().ids) {
    tables.push_back(
        {.schema = "",
         .name = name,
         .topic = DocumentRows::topic(database, name),
         .state = capture_->table_state(name),
         .columns = {{.name = std::string(mongodb::kKeyColumn), .key = true}, {.name = std::string(rows_.document_column())}}});
  }
  return cdc::tables_response(tables);
}

std::string TableSource::act_detached(const Settings& settings, const Context& context, const ActionRequest& request) {
  if (!settings.sends_tables()) refuse_action();
  if (request.name == mongodb::kDefinitions.name) return read_definitions(settings, context, request);
  Database database(settings, context);
  if (request.name == "identify") {
    std::string result;
    JsonWriter(result, JsonWriter::Text::kUnchecked).begin_object().key("database").string(database.identity()).end_object();
    return result;
  }
  if (request.name == compare::kCatalog.name) return check_catalog(database);
  database.catch_up();
  return compare::act_on_source(context, request, [&](const std::string& /*schema*/, const std::string& name) {
    return std::make_unique<ComparedCollection>(settings, database, name);
  });
}

std::string TableSource::refuse_action() {
  throw RecordError("mongodb.action", "the connector sends MongoDB's events, so it is not the source of a mirror",
                    {.hint = R"(Set `envelope = "sluice"` to mirror the collections.)"});
}

}  // namespace sluice::mongodb_source
