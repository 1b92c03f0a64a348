// SPDX-License-Identifier: Apache-2.0
#include "sink_session.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <algorithm>
#include <tuple>

#include <sluice/blocks/batch.hpp>
#include <sluice/blocks/expander.hpp>

#include "connectors/lib/mysql/private_table.hpp"
#include "table_load.hpp"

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

SinkSession::SinkSession(const Settings& settings, const Context& context, sql::Mirror& engine)
    : settings_(settings),
      context_(context),
      engine_(engine),
      sql_(settings, context, settings.mode == Mode::kCdc ? is_mirror_value_error : is_value_error) {}

sql::Session::Rows SinkSession::query(const std::string& statement) {
  if (!statement.starts_with("SELECT ")) writer_.flush();
  return std::move(writer_.flush_with({statement}).front().rows);
}

void SinkSession::execute(const std::string& statement) {
  writer_.execute(statement);
  if (!sql_.is_in_transaction()) writer_.flush();
}

void SinkSession::commit() {
  // If the offset may not be stored, rows are repeated when the response to their commit is lost, so that request must be short.
  if (settings_.store_offsets != sql::OffsetStorage::kAlways) writer_.flush();
  writer_.commit();
}

void SinkSession::check() {
  if (!settings_.table_or("").empty() && !settings_.create_tables) {
    try {
      const Table table(sql_, settings_.table);
      if (!settings_.payload_column.empty()) essential_column(table, settings_.payload_column, settings_);
    } catch (const mysql::ServerError& error) {
      explain_missing_table(error, settings_);
      throw;
    }
  }
  if (sql_.query("SELECT 1 FROM DUAL WHERE @@innodb_flush_log_at_trx_commit IN (0, 2)").empty()) return;
  context_.set_condition({.code = "mysql.durability",
                          .text = "the server does not flush each commit, so its crash can lose rows",
                          .hint = "Set innodb_flush_log_at_trx_commit = 1."});
}

void SinkSession::create_offsets_table_if_missing() {
  mysql::create_private_table(sql_, {.name = settings_.offsets_table,
                                     .definitions = R"(
        connector VARBINARY(255), topic VARBINARY(600), partition_id INT UNSIGNED, incarnation BIGINT UNSIGNED, cluster_id BINARY(32),
        next_offset BIGINT UNSIGNED NOT NULL, applied MEDIUMBLOB NOT NULL, updated_at DATETIME(6) NOT NULL)",
                                     .primary_key = "connector, topic, partition_id, incarnation, cluster_id",
                                     .is_shared = true});
}

std::string SinkSession::begin_direct_load(std::string_view connector) {
  TableLoad(sql_, settings_, writer_, connector).begin_direct();
  return {};
}

void SinkSession::start_transaction() {
  mirror_.start_transaction();
  engine_.start_transaction(*this);
  preparer_.start_transaction();
  if (context_.monotonic_ns() < tables_expire_ns_) return;
  writer_.forget_outdated();
  tables_expire_ns_ = context_.monotonic_ns() + kTableLifetimeNs;
}

void SinkSession::rollback(bool first_attempt) {
  writer_.discard();
  sql_.query(settings_.rollback_statement());
  mirror_.end_records();
  if (first_attempt) writer_.forget();
}

bool SinkSession::is_table_fault(const ConnectorError& error) const {
  const auto* const response = dynamic_cast<const mysql::ServerError*>(&error);
  return error.outcome().code == "mysql.setup" || (response != nullptr && response->sqlstate().starts_with("42"));
}

bool SinkSession::aim_event(RowChange& change) {
  const bool truncates = change.operation == ChangeOperation::kTruncate;
  if (truncates && !settings_.apply_truncates) return false;
  TargetName target = mirror_.target_of(change.schema, change.table);
  if (change.source != nullptr) mirror_.check_is_not_source(target, *change.source);
  mirror_.note_use(target);
  change.table = event_table_ = std::move(target.table);
  return !truncates || !settings_.create_tables || row_tables_.exists(change.table);
}

void SinkSession::apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool /*first_attempt*/) {
  const bool mirrors = settings_.mode == Mode::kCdc;
  // The table comes first, so that no record is dead-lettered while the table is missing.
  if (!mirrors && !settings_.create_tables && !settings_.follow_description) std::ignore = writer_.table(decoder_.table_or(topic));
  RowChange* const change = engine_.decode(*this, decoder_, record, topic, applied);
  if (change == nullptr || (mirrors && !aim_event(*change))) return;
  if (settings_.follow_description && !change->schema.empty() && change->schema != settings_.database)
    reject_record(fmt::format("table {} is in the database {}, not in `database`", quote_name(change->table), quote_name(change->schema)));
  if (!preparer_.prepare(record, *change)) return;
  const Table& table = writer_.table(change->table);
  const rows::Description& row = preparer_.description();
  if (auto removal = change->row_may_be_missing ? sql::split_key_change(*change) : std::nullopt) {
    writer_.prepare(table, *removal, row);
    writer_.write(table, *removal, row);
  }
  writer_.prepare(table, *change, row);
  writer_.write(table, *change, row);
}

// The rows have the same headers.
std::uint32_t SinkSession::apply_block(const Record& first, const BlockRows& rows, std::string_view topic) {
  AppliedChanges unused;
  blocks::Expander expander(rows.block, rows.first);
  sluice_record record = first.abi();
  for (std::uint32_t row = 0; row < rows.count; ++row, ++record.offset, ++record.id_low) {
    expander.next();
    record.key = abi_bytes(expander.key().value_or(""));
    record.payload = abi_bytes(expander.payload());
    apply(Record(record), topic, unused, /*first_attempt=*/true);
  }
  return rows.count;
}

}  // namespace sluice::mysql_sink
