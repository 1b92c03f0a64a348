// SPDX-License-Identifier: Apache-2.0
#include "sink_session.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "block_writer.hpp"
#include "connectors/lib/postgres/private_table.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "table_load.hpp"

namespace sluice::postgres {
namespace {

constexpr sql::RowPreparer::Database kRowDatabase{
    .setup_error = "postgres.setup", .names = {.is_possible = is_short_name}, .renames_reserved_tables = true, .plans_record_key = true};

// Those below ten seconds.
constexpr const char* kShortTimeouts =
    "SELECT FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout') AND setting ~ '^[1-9][0-9]{0,3}$'";

}  // namespace

SinkSession::SinkSession(const SinkConfig& config, const Context& context, sql::Mirror& engine)
    : config_(config),
      engine_(engine),
      sql_(config, context),
      decoder_(kDialect, config, context),
      planner_(plan_rules(config)),
      preparer_(kRowDatabase, config, context, decoder_, engine, planner_, *this),
      writer_(sql_, config, context),
      mirror_(*this, sql_, config, context, writer_) {
  const int version = PQserverVersion(sql_.get());
  std::string settings = session_setup(Workload::kSink, version);
  if (config.mode == Mode::kCdc) {
    mirror_.set_up(settings);
  } else if (config.load.is_set || context.is_one_off()) {
    sql_.query(settings);
  } else {
    has_short_timeout_ = !sql_.query(settings + session_setup(Workload::kServerLimits, version) + kShortTimeouts).empty();
  }
  // A load's offsets are beside its staging table.
  if (config.load.is_staged() && !config.schema.empty())
    sql_.query("SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''), $1::text), false)",
               {quote(config.schema)});
}

// A statement that can wait for a lock outdates the connection's reads.
sql::Session::Rows SinkSession::query(const std::string& statement) {
  const bool selects = statement.starts_with("SELECT ");
  selects ? writer_.pause() : writer_.finish();
  return texts_of(selects && !statement.ends_with(" FOR UPDATE") ? sql_.read_once(statement) : sql_.query(statement));
}

void SinkSession::execute(const std::string& statement) {
  writer_.pause();
  sql_.forget_reads(sql::SourceRow::list_statement());  // MirrorTables::read_ahead may have read it
  sql_.execute(statement);
}

void SinkSession::flush() {
  writer_.finish();
  sql_.settle();
}

sql::Session::Rows texts_of(const Rows& result) {
  sql::Session::Rows rows;
  for (int row = 0; row < result.size(); ++row) {
    rows.emplace_back();
    for (int column = 0; column < PQnfields(result.get()); ++column) rows.back().push_back(result.text(row, column));
  }
  return rows;
}

std::string SinkSession::literal(std::string_view text) const {
  return string_literal(text);
}

void SinkSession::check() {
  if (config_.load.is_set || config_.store_offsets != sql::OffsetStorage::kAlways) return;
  const std::string offsets = quote(config_.offsets_table);
  const auto allowed = sql_.query(
      "SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), has_schema_privilege(current_schema(), 'CREATE')) "
      "FROM unnest('{SELECT,INSERT,UPDATE}'::text[]) p",
      {offsets});
  if (!allowed.flag(0, 0)) {
    throw ConnectorError("postgres.setup", fmt::format("the user may not create or write the offsets table {}", offsets),
                         {.hint = "Grant CREATE on the current schema, or SELECT, INSERT and UPDATE on the table."});
  }
  const bool table_is_known = !config_.table_or("").empty() && (config_.mode != Mode::kCdc || !config_.schema.empty());
  if (table_is_known && !config_.create_tables) TargetTable(sql_, config_, config_.schema, config_.table).require_exists();
}

void SinkSession::create_offsets_table_if_missing() {
  const std::string table = quote(config_.offsets_table);
  if (!sql_.query("SELECT to_regclass($1)", {table}).is_null(0, 0)) {
    if (!std::exchange(has_private_offsets_, true)) revoke_default_privileges(sql_, table);
    return;
  }
  create_private_table(sql_, table, fmt::format("({})", kOffsetColumns), PrivateKind::kShared);
  has_private_offsets_ = true;
}

std::string SinkSession::begin_direct_load(std::string_view connector) {
  return TableLoad(sql_, config_, connector).begin_direct();
}

std::string SinkSession::record_fault_text(const ConnectorError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  if (response == nullptr || !response->sqlstate().starts_with("22") || response->object().column.empty()) return error.what();
  return fmt::format("column {}: {}", quote(response->object().column), error.what());
}

bool SinkSession::is_record_fault(const ConnectorError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  // Each table has its own topic, so a referenced row may just not have arrived yet.
  if (response == nullptr || (response->sqlstate() == "23503" && config_.mode == Mode::kCdc)) return false;
  // Data exception, constraint violation, view check option, size limit, RAISE in a trigger, field named like a system column.
  constexpr auto kPrefixes = std::to_array<std::string_view>({"22", "23", "44", "54", "P0001", "42701"});
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return response->sqlstate().starts_with(prefix); });
}

bool SinkSession::is_table_fault(const ConnectorError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  return error.outcome().code == "postgres.setup" || (response != nullptr && response->sqlstate().starts_with("42"));
}

void SinkSession::start_transaction() {
  writer_.discard();
  mirror_.start_transaction();
  engine_.start_transaction(*this);
  preparer_.start_transaction();
  checked_.clear();
}

// The table must have been created, because only then does a publication of all tables include it.
void SinkSession::check_is_not_source(const RowChange& change) {
  if (change.source == nullptr || !mirror_.is_origin(*change.source)) return;
  const TargetName target = mirror_.target_of(change.schema, change.table);
  if (!checked_.emplace(change.source->publication, target).second) return;
  mirror_.check_is_not_source(target, *change.source);
}

// Renames the fields whose column differs by case. SchemaFollower does that for tracked tables.
void SinkSession::match_other_case(RowChange& change) {
  const TargetTable& target = writer_.table(change.schema, change.table);
  for (auto* const fields : {&change.values, &change.match}) {
    for (Field& field : *fields) {
      const Column* const column = target.column_in_any_case(field.name);
      if (column == nullptr || column->name == field.name) continue;
      const auto competes = [&](const Field& other) { return sql::same_ignoring_case(other.name, field.name); };
      if (std::ranges::count_if(change.values, competes) > 1 || std::ranges::count_if(change.match, competes) > 1) continue;
      field.name = *column_names_.insert(column->name).first;
    }
  }
}

// PostgreSQL has cut the long names in a table that its owner created.
void SinkSession::match_names(RowChange& change) {
  if (config_.follow_description ? config_.may_add_column() : config_.create_tables) return;
  for (Field& field : change.values) {
    const std::string_view name = field.value.exists() ? field.value.key() : "";
    if (name.size() <= kIdentifierBytesMax) continue;
    const TargetTable& target = writer_.table(change.schema, change.table);
    if (target.column(field.name) == nullptr && target.column(stored_name(name)) != nullptr) field.name = stored_name(name);
  }
}

const sql::PlannedTable* SinkSession::find(const RowChange& change) {
  TargetTable& target = writer_.table(change.schema, change.table);
  if (target.exists()) return &target;
  writer_.finish();
  target.load();
  if (!config_.may_create_table()) target.require_exists();
  return target.exists() ? &target : nullptr;
}

void SinkSession::reload(const RowChange& change) {
  writer_.finish();
  writer_.table(change.schema, change.table).load();
}

void SinkSession::adapt(const RowChange& change, const rows::Description& row) {
  writer_.adapt(change, row);
}

void SinkSession::apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) {
  RowChange* const change = engine_.decode(*this, decoder_, record, topic, applied);
  if (change == nullptr) return;
  mirror_.note_untracked_write();
  if (!config_.schema.empty()) change->schema = config_.schema;
  if (config_.mode == Mode::kCdc) match_other_case(*change);
  if (!preparer_.prepare(record, *change)) return;
  check_is_not_source(*change);
  const rows::Description& row = preparer_.description();
  if (auto removal = change->row_may_be_missing ? sql::split_key_change(*change) : std::nullopt) writer_.write(*removal, row, {});
  writer_.write(*change, row, {.optimistic = first_attempt, .source_slot = header_or_empty(record, kSlotHeader), .checks_values = true});
}

std::uint32_t SinkSession::apply_block(const Record& first, const BlockRows& rows, std::string_view topic) {
  AppliedChanges unused;
  RowChange& change = *decoder_.decode(first, topic, unused);
  change.schema = config_.schema;
  if (!preparer_.prepare(first, change)) return 1;
  const rows::Description& row = preparer_.description();
  const bool is_undescribed = !row.is_declared && !row.has_native_types();
  const BlockWriter::Options options{.change = {.optimistic = true, .checks_values = true},
                                     .widens_for_values = is_undescribed && planner_.rules().may_retype &&
                                                          (planner_.rules().follows_values || !planner_.rules().native_types)};
  return BlockWriter(writer_, config_, row, options).write(change, rows) ? rows.count : 1;
}

void SinkSession::rollback(bool /*first_attempt*/) {
  writer_.discard();
  try {
    flush();
  } catch (const OutcomeError&) {
    // Rows that failed no longer matter, but a connection in an unknown state does.
    sql_.drain();
    const auto status = PQtransactionStatus(sql_.get());
    if (status != PQTRANS_INERROR && status != PQTRANS_INTRANS) throw;
  }
  sql_.query(config_.rollback_statement());
  writer_.forget();  // the transaction may have contained DDL
  mirror_.tidy();
}

}  // namespace sluice::postgres
