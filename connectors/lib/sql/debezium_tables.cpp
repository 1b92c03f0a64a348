// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/debezium_tables.hpp"

#include <fmt/format.h>

#include <sluice/outcome.hpp>

#include <sluice/change/failover.hpp>
#include <sluice/change/fingerprint.hpp>
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kWatchedNameBytesMax = 1000;

std::string watched_name(std::string_view schema, std::string_view table) {
  return fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", table);
}

}  // namespace

std::string DebeziumTables::Table::encode() const {
  return fmt::format(R"({{"database":{},"target":{},"columns":{},"columns_changed":{},"lost_in_failover":{}}})", cdc::json_quote(database),
                     cdc::json_quote(target), cdc::json_quote(columns), columns_changed, lost_in_failover);
}

DebeziumTables::Table DebeziumTables::Table::decode(std::string_view text) {
  JsonDocument document;
  try {
    const JsonValue root = document.parse(text);
    return {.database = std::string(root["database"].text()),
            .target = std::string(root["target"].text()),
            .columns = std::string(root["columns"].text()),
            .columns_changed = root["columns_changed"].as_bool().value_or(false),
            .lost_in_failover = root["lost_in_failover"].as_bool().value_or(false)};
  } catch (const RecordError&) {
    throw FatalError("mirror.state", fmt::format("a row of {} for Debezium's events is corrupt", kTablesTable),
                     {.hint = "Delete the row whose state is not JSON, and restart the connector."});
  }
}

// No connector key has a slash, so Mirror does not see these rows.
std::string DebeziumTables::connector(const Session& sql) const {
  return sql.literal(fmt::format("{}/debezium", context_.connector_key()));
}

std::string DebeziumTables::where(const Session& sql, const std::string& name) const {
  return fmt::format("WHERE connector = {} AND target = {}", connector(sql), sql.literal(name));
}

std::string DebeziumTables::forget_hint(const Session& sql, const std::string& name) const {
  if (!is_stored_) return "restart the connector";
  return fmt::format("run `DELETE FROM {} {}` on the target and restart the connector", kTablesTable, where(sql, name));
}

void DebeziumTables::use_stored(Session& sql) {
  is_stored_ = true;
  if (std::exchange(warned_unstored_, false)) context_.clear_condition("mirror.untracked", "debezium");
  for (const auto& row : sql.query(fmt::format("SELECT target, state FROM {} WHERE connector = {}", kTablesTable, connector(sql))))
    show(sql, row[0], Table::decode(row[1]));
}

std::vector<DebeziumTables::Writer> DebeziumTables::writers(Session& sql) {
  std::vector<Writer> found;
  for (const auto& row : sql.query(fmt::format("SELECT target, state FROM {} WHERE connector LIKE '%/debezium'", kTablesTable))) {
    const Table table = Table::decode(row[1]);
    found.push_back({.source = row[0], .database = table.database, .target = table.target});
  }
  return found;
}

void DebeziumTables::start_transaction() {
  if (is_stored_) tables_.clear();
}

RowChange* DebeziumTables::decode(Session& sql, RecordDecoder& decoder, const Record& record, std::string_view topic,
                                  AppliedChanges& applied) {
  if (settings_.mode != Mode::kCdc || record.is_tombstone()) return decoder.decode(record, topic, applied);
  const cdc::TableInfo* const source = sources_.read(record);
  if (cdc::is_covered(record, source)) return nullptr;
  if (source != nullptr && !record.is_redriven() && cdc::follow_failover(record, *source, applied)) note_failover(sql, record);
  RowChange* const change = decoder.decode(record, topic, applied);
  if (change == nullptr) return nullptr;
  change->source = source;
  change->row_may_be_missing = source != nullptr && source->phase != cdc::Phase::kStreaming;
  if (change->needs_value_check || source != nullptr) note(sql, record, *change);
  return change;
}

void DebeziumTables::note_failover(Session& sql, const Record& record) {
  ChangeEventReader reader(std::string(dialect_.record_error), KeyChanges::kDeleteAndInsert);
  const ChangeEvent* const event = reader.read(record);
  if (event != nullptr) update(sql, watched_name(event->schema, event->table), [](Table& table) { table.lost_in_failover = true; });
}

// Returns false if the event does not show its table's columns.
bool DebeziumTables::read_columns(const Record& record, const RowChange& change) {
  std::string_view columns = change.source_columns;
  std::string_view basis = "schema";
  if (!change.is_debezium) {
    const JsonValue event = change.undescribed_event;
    if (const std::string_view checksum = header_or_empty(record, cdc::kRowSchemaHeader); !checksum.empty()) {
      columns = checksum;
      basis = "checksum";
    } else {
      if (event["after"].kind() != JsonKind::kObject) return false;
      // A format that omits nulls shows only some of the names.
      if (!event["before"].is_null() && !event["transaction"].is_null()) return false;
      names_.clear();
      for (const JsonValue member : event["after"]) names_.append(member.key()).push_back('\0');
      columns = names_;
      basis = "names";
    }
  }
  if (columns != columns_ || fingerprint_.empty()) {
    columns_ = columns;
    fingerprint_ = fmt::format("{}:{:x}", basis, cdc::Fingerprint().add(columns_).value());
  }
  return true;
}

void DebeziumTables::note(Session& sql, const Record& record, const RowChange& change) {
  if (!is_stored_ && !std::exchange(warned_unstored_, true)) {
    context_.set_condition(
        {.code = "mirror.untracked",
         .subject = "debezium",
         .text = fmt::format("the user may not create or write {} and {}, so a restart hides changed columns, a second database with the "
                             "same table, and changes that a failover discarded",
                             kTablesTable, kHeldTable),
         .hint = "Grant CREATE, and restart the connector."});
  }
  const bool has_columns = read_columns(record, change);
  // Events without an input format have always been merged.
  const bool may_merge = !settings_.apply_truncates || (!change.is_debezium && !change.has_postgres_text && change.source == nullptr);
  const std::string name = watched_name(change.schema, change.source_table);
  const bool notes_target = is_stored_ && !tables_.contains(name);
  update(sql, name, [&](Table& table) {
    if (notes_target) table.target = sql.mirror()->target_of(change.schema, change.table).label();
    if (table.database.empty()) table.database = change.database;
    if (table.database != change.database && !change.database.empty()) {
      if (may_merge) return;
      throw ConfigError(
          "/mode",
          fmt::format("the databases {} and {} both have a table {}, and its rows would overwrite each other", table.database,
                      change.database, name),
          fmt::format(
              R"(Give each database its own sink, or add the transform {{ type = "add_fields", copy = {{ "source.schema" = "source.db" }} }}. )"
              "To merge the tables, set `apply_truncates = false`. If the first database is gone, {}.",
              forget_hint(sql, name)));
    }
    if (change.operation == ChangeOperation::kTruncate && settings_.apply_truncates)
      table = {.database = table.database, .target = table.target};
    if (!has_columns || table.columns == fingerprint_) return;
    // Another input format describes the same columns differently.
    table.columns_changed = table.columns_changed || table.columns.starts_with(fingerprint_.substr(0, fingerprint_.find(':')));
    table.columns = fingerprint_;
  });
}

DebeziumTables::Table DebeziumTables::load(Session& sql, const std::string& name, std::string_view locking) const {
  const auto rows = sql.query(fmt::format("SELECT state FROM {} {}{}", kTablesTable, where(sql, name), locking));
  return rows.empty() ? Table() : Table::decode(rows[0][0]);
}

void DebeziumTables::update(Session& sql, const std::string& name, const std::function<void(Table&)>& edit) {
  if (name.size() > kWatchedNameBytesMax || name.find('\0') != std::string::npos) return;  // no database has such a table
  const auto [known, is_first] = tables_.try_emplace(name);
  if (is_first && is_stored_) known->second = load(sql, name, "");
  Table table = known->second;
  edit(table);
  if (table == known->second && !is_first) return;
  if (table != known->second && is_stored_) {
    // The new row serializes two workers that find the same table.
    sql.query(fmt::format("INSERT INTO {} (connector, target, state) VALUES ({}, {}, '{{}}') {}", kTablesTable, connector(sql),
                          sql.literal(name), dialect_.keep_existing));
    table = load(sql, name, " FOR UPDATE");
    edit(table);
    sql.query(fmt::format("UPDATE {} SET state = {} {}", kTablesTable, sql.literal(table.encode()), where(sql, name)));
  }
  known->second = table;
  show(sql, name, table);
}

void DebeziumTables::show(const Session& sql, const std::string& name, const Table& table) {
  const Table before = std::exchange(shown_[name], table);
  if (before.columns_changed && !table.columns_changed) context_.clear_condition("mirror.columns_changed", name);
  if (before.lost_in_failover && !table.lost_in_failover) context_.clear_condition("mirror.incomplete", name);
  if (table.columns_changed && !before.columns_changed) {
    context_.set_condition(
        {.code = "mirror.columns_changed",
         .subject = name,
         .text =
             fmt::format("the columns of table {} have changed at the source, and Debezium sends no events for its existing rows", name),
         .hint = fmt::format("If the migration renamed, converted or filled a column, repeat that at the target or take a snapshot of the "
                             "table. To clear this warning, {}.",
                             forget_hint(sql, name))});
  }
  if (table.lost_in_failover && !before.lost_in_failover) {
    context_.set_condition(
        {.code = "mirror.incomplete",
         .subject = name,
         .severity = Severity::kError,
         .text = fmt::format("table {} needs a snapshot: {}", name, mirror::kLostInFailover),
         .hint = fmt::format(R"(Set `debezium.skipped_operations = "none"` on the source and run `sluice connector snapshot` )"
                             "for the table. To accept the difference, {}.",
                             forget_hint(sql, name))});
  }
}

}  // namespace sluice::sql
