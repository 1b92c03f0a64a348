// SPDX-License-Identifier: Apache-2.0
#include "sink_session.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <algorithm>
#include <tuple>

namespace sluice::mysql_sink {
namespace {

constexpr std::uint64_t kTableLifetimeNs = 10'000'000'000;
constexpr unsigned kMysqlCheckViolated = 3819;  // MySQL's code; MariaDB uses SQLSTATE 23000

bool is_value_error(unsigned code, std::string_view sqlstate) {
  constexpr auto kCodes = std::to_array<unsigned>({WARN_DATA_TRUNCATED, ER_NO_DEFAULT_FOR_FIELD, ER_TRUNCATED_WRONG_VALUE_FOR_FIELD,
                                                   ER_INVALID_CHARACTER_STRING, ER_WRONG_VALUE, ER_NO_PARTITION_FOR_GIVEN_VALUE,
                                                   ER_TOO_BIG_ROWSIZE, ER_CANT_AGGREGATE_2COLLATIONS, kMysqlCheckViolated});
  // Data exception, constraint violation, SIGNAL in a trigger.
  return sqlstate.starts_with("22") || sqlstate.starts_with("23") || sqlstate == "45000" || std::ranges::count(kCodes, code) > 0;
}

// In a mirror, these two errors concern every event until the table is changed.
bool is_mirror_value_error(unsigned code, std::string_view sqlstate) {
  return code != ER_NO_DEFAULT_FOR_FIELD && code != ER_NO_PARTITION_FOR_GIVEN_VALUE && is_value_error(code, sqlstate);
}

}  // namespace

SinkSession::SinkSession(const Settings& settings, const Context& context)
    : settings_(settings),
      context_(context),
      sql_(settings, context, settings.mode == Mode::kCdc ? is_mirror_value_error : is_value_error) {
  // The tables of a mirror advance independently, and the source has its own events for cascaded changes.
  if (settings.mode == Mode::kCdc) sql_.query("SET foreign_key_checks = 0");
}

void SinkSession::check() {
  if (!settings_.table.empty()) {
    const Table table(sql_, settings_.table);
    if (!settings_.payload_column.empty()) std::ignore = table.require(settings_.payload_column);
  }
  if (sql_.query("SELECT 1 FROM DUAL WHERE @@innodb_flush_log_at_trx_commit IN (0, 2)").empty()) return;
  context_.set_condition({.code = "mysql.durability",
                          .text = "the server does not flush each commit, so its crash can lose rows",
                          .hint = "Set innodb_flush_log_at_trx_commit = 1."});
}

void SinkSession::create_offsets_table_if_missing() {
  const std::string& name = settings_.offsets_table;
  // IF NOT EXISTS alone would need the CREATE privilege every time.
  if (sql_.query("SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = " + literal(name)).empty()) {
    sql_.query(fmt::format(R"(CREATE TABLE IF NOT EXISTS {} (
        connector VARBINARY(255), topic VARBINARY(600), partition_id INT UNSIGNED, incarnation BIGINT UNSIGNED, cluster_id BINARY(32),
        next_offset BIGINT UNSIGNED NOT NULL, applied MEDIUMBLOB NOT NULL, updated_at DATETIME(6) NOT NULL,
        PRIMARY KEY (connector, topic, partition_id, incarnation, cluster_id)) ENGINE=InnoDB)",
                           quote_name(name)));
  }
  const Table must_be_transactional(sql_, name);
}

void SinkSession::start_transaction() {
  if (context_.monotonic_ns() < tables_expire_ns_) return;
  tables_.clear();
  tables_expire_ns_ = context_.monotonic_ns() + kTableLifetimeNs;
}

void SinkSession::rollback(bool first_attempt) {
  writer_.discard();
  sql_.query("ROLLBACK");
  if (first_attempt) tables_.clear();
}

void SinkSession::apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool /*first_attempt*/) {
  const bool mirrors = settings_.mode == Mode::kCdc;
  // The table comes first, so that no record is dead-lettered while the table is missing.
  if (!mirrors) select_table(decoder_.table_or(topic));
  RowChange* const change = decoder_.decode(record, topic, applied);
  if (change == nullptr || (change->operation == ChangeOperation::kTruncate && !settings_.apply_truncates)) return;
  if (mirrors) select_event_table(*change);
  find_columns(change->values);
  if (change->match_whole_row) {
    find_columns(change->match);
  } else {
    for (Field& field : change->match) field.column = &table_->require(field.name);
  }
  if (settings_.mode == Mode::kUpsert) add_upsert_key(record);
  // Records whose fields differ only in order can then share a statement.
  std::ranges::sort(change->values, {}, &Field::column);
  writer_.write(*table_, *change);
}

bool SinkSession::select_table(std::string_view name) {
  auto found = tables_.find(name);
  const bool unknown = found == tables_.end();
  if (unknown) {
    if (name.empty() || name == settings_.offsets_table || name.find('\0') != name.npos) {
      reject_record(fmt::format("{} cannot be a target table", quote_name(name)));
    }
    found = tables_.try_emplace(std::string(name), sql_, name).first;
  }
  table_ = &found->second;
  return unknown;
}

void SinkSession::select_event_table(const RowChange& change) {
  const bool qualified = settings_.table.empty() && !change.schema.empty() && change.schema != "public";
  if (!(qualified ? select_table(fmt::format("{}_{}", change.schema, change.table)) : select_table(change.table))) return;
  const std::string& table = table_->quoted();
  if (change.source_columns.empty() || !table_->has_case_insensitive_key()) return context_.clear_condition("mysql.collation", table);
  context_.set_condition({.code = "mysql.collation",
                          .subject = table,
                          .text = fmt::format("a key of table {} ignores case, so different source rows can collide", table),
                          .hint = "Use the collation utf8mb4_nopad_bin (MariaDB) or utf8mb4_0900_bin (MySQL)."});
}

void SinkSession::find_columns(std::vector<Field>& fields) const {
  for (Field& field : fields) {
    field.column = field.is_payload ? &table_->require(field.name) : table_->find(field.name);
    if (field.column != nullptr || settings_.ignore_unknown_fields) continue;
    const std::string text = fmt::format("table {} has no column {}", table_->quoted(), quote_name(field.name));
    // A column that was added at the source is in every later event, so a mirror waits.
    if (settings_.mode != Mode::kCdc) reject_record(text);
    throw ConnectorError("mysql.setup", text, {.hint = "Add the column, or set `ignore_unknown_fields`."});
  }
  std::erase_if(fields, [](const Field& field) { return field.column == nullptr || (field.column->generated && !field.is_payload); });
}

void SinkSession::add_upsert_key(const Record& record) {
  const auto add = [&](const Column& column, std::size_t key_size) { decoder_.add_key(record, column.name, key_size == 1, &column); };
  for (const std::string& name : settings_.key_columns) add(table_->require(name), settings_.key_columns.size());
  if (!settings_.key_columns.empty()) return;
  const Table::Key& key = table_->primary_key();
  for (const Column* column : key) add(*column, key.size());
}

}  // namespace sluice::mysql_sink
