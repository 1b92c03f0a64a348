// SPDX-License-Identifier: Apache-2.0
#include "table_source.hpp"

#include <sluice/compare/batch.hpp>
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

bool keeps_earlier_spelling(std::string_view state) {
  const std::optional<cdc::OneTimeState> one_time = cdc::OneTimeState::decode(state);
  return DocumentRows::lacks_plain_values(one_time ? one_time->job->scope : CaptureState::decode(state).layout);
}

// Lists the tables whose spelling the source would have to keep.
std::string tables_to_match(const Settings& settings, const Context& context) {
  if (!settings.sends_tables() || !DocumentRows(settings, settings.plain_values, /*context=*/nullptr).is_plain()) return "{}";
  Database database(settings, context);
  std::string result;
  JsonWriter json(result, JsonWriter::Text::kUnchecked);
  json.begin_object().key("tables").begin_array();
  for (const auto& [name, id] : database.catalog().ids) {
    json.begin_object().key("database").string(database.name()).key("schema").string("").key("name").string(name);
    json.key("topic").string(DocumentRows::topic(database.name(), name)).end_object();
  }
  json.end_array().end_object();
  return result;
}

// References cross collections, so all tables get one spelling. If they have both, the reload gives the newer one to all.
std::string match_tables(const Settings& settings, const Context& context, const ActionRequest& request) {
  JsonDocument document;
  const JsonValue existing = document.parse(request.arguments)["existing"];
  if (!existing.exists()) return tables_to_match(settings, context);
  bool has_collection = false;
  for (const JsonValue table : existing) {
    for (const JsonValue column : table["columns"]) {
      if (column.text() == mongodb::kKeyTypeColumn) return "{}";
      has_collection = has_collection || column.text() == mongodb::kKeyColumn || column.text() == mongodb::kJsonColumn;
    }
  }
  if (!has_collection) return "{}";
  context.log(LogLevel::kInfo, "the existing tables have the keys of edition 3, so the source keeps that spelling");
  return R"({"settings":{"plain_values":false}})";
}

// A comparison has no access to the state. Its columns come from the action `tables`, and so tell the mirror's spelling.
bool compares_plain_values(const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  bool found = false;
  for (const JsonValue name : arguments["key"]) found = found || name.text() == mongodb::kKeyTypeColumn;
  for (const JsonValue column : arguments["columns"]) found = found || column["name"].text() == mongodb::kKeyTypeColumn;
  return found;
}

std::string compare_collection(const Settings& settings, const Context& context, Database& database, const ActionRequest& request) {
  if (compare::is_batch(request)) {
    return compare::respond_to_batch(context, request,
                                     [&](const ActionRequest& one) { return compare_collection(settings, context, database, one); });
  }
  DocumentRows rows(settings, compares_plain_values(request), /*context=*/nullptr);
  return compare::act_on_source(context, request, [&](const std::string& /*schema*/, const std::string& name) {
    return std::make_unique<ComparedCollection>(settings, database, rows, name);
  });
}

}  // namespace

TableSource::TableSource(const Settings& settings, Context& context)
    : settings_(settings), context_(context), emitter_settings_(emitter_settings(settings)) {}

void TableSource::open(std::optional<std::string_view> state) {
  rows_.emplace(settings_, settings_.plain_values && !(state && keeps_earlier_spelling(*state)), &context_);
  if (!settings_.snapshot_only) return capture_.emplace(settings_, emitter_settings_, context_, *rows_, state).open();
  const auto view = [this] { return std::make_unique<OneTimeView>(settings_, context_, *rows_); };
  one_time_.emplace(emitter_settings_, context_, cdc::OneTimeRead::Database{"mongodb", kActionDialect, view, /*has_snapshots=*/false})
      .open(state);
}

void TableSource::poll(const PollRequest& request, SourceWriter& writer) {
  rows_->limit_records(request.max_record_bytes);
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
  const auto text_of = [](std::size_t /*column*/, JsonValue value) {
    return value.exists() ? std::optional<std::string>(value.text()) : std::nullopt;
  };
  std::vector<std::string> keys;
  for (const auto& values : wanted.keys(names.front(), rows_->key_columns(), text_of)) {
    std::optional<std::string> key = rows_->key_of_row(values);
    if (!key) throw RecordError("mongodb.action", "a key is not that of any document", {.hint = "Write each key as in the records."});
    keys.push_back(*std::move(key));
  }
  for (const std::string& name : names) capture_->request_documents(name, keys);
  return cdc::snapshot_response(names);
}

std::string TableSource::list_tables() {
  const std::string database = mirrored_database(settings_);
  std::vector<cdc::ListedTable> tables;
  for (const auto& [name, id] : capture_->refresh_catalog().ids) {
    tables.push_back({.schema = "", .name = name, .topic = DocumentRows::topic(database, name), .state = capture_->table_state(name)});
    for (const cdc::ColumnEntry& column : rows_->columns(name)) tables.back().columns.push_back({.name = column.name, .key = column.key});
  }
  return cdc::tables_response(tables);
}

std::string TableSource::act_detached(const Settings& settings, const Context& context, const ActionRequest& request) {
  if (request.name == "match_tables") return match_tables(settings, context, request);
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
  return compare_collection(settings, context, database, request);
}

std::string TableSource::refuse_action() {
  throw RecordError("mongodb.action", "the connector sends MongoDB's events, so it is not the source of a mirror",
                    {.hint = R"(Set `envelope = "sluice"` to mirror the collections.)"});
}

}  // namespace sluice::mongodb_source
