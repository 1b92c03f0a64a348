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

bool is_short_name(std::string_view name) {
  return name.size() <= kIdentifierBytesMax;
}

bool is_free_name(std::string_view name) {
  using std::string_view_literals::operator""sv;
  if (name.size() != 4) return is_short_name(name) && name != "tableoid"sv;
  return (name[0] != 'x' && name[0] != 'c') || (name.substr(1) != "min"sv && name.substr(1) != "max"sv && name != "ctid"sv);
}

std::string replace_taken_name(std::string_view name) {
  return is_short_name(name) ? sql::unreserved_name(name) : sql::checksummed_name(name);
}

constexpr sql::StoredNames::Rule kShortNames{.is_possible = is_short_name};
constexpr sql::StoredNames::Rule kFreeNames{.is_possible = is_free_name, .replacement = replace_taken_name};

}  // namespace

std::string free_column_name(std::string_view field) {
  return is_free_name(field) ? std::string(field) : replace_taken_name(field);
}

SinkSession::SinkSession(const SinkConfig& config, const Context& context, sql::Mirror& engine)
    : config_(config),
      engine_(engine),
      sql_(config, context),
      decoder_(kDialect, config, context),
      writer_(sql_, config, context),
      mirror_(*this, sql_, config, context, writer_) {
  sql_.set_up(Workload::kSink);
  if (config.mode != Mode::kCdc && !config.load.is_set && !context.is_one_off()) sql_.set_up(Workload::kServerLimits);
  // A load's offsets are beside its staging table.
  if (config.load.is_staged() && !config.schema.empty())
    sql_.query("SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''), $1::text), false)",
               {quote(config.schema)});
}

sql::Session::Rows SinkSession::query(const std::string& statement) {
  writer_.finish();
  const auto result = sql_.query(statement);
  Rows rows;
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
  // IF NOT EXISTS alone fails when two workers race.
  create_private_table(
      sql_, table,
      fmt::format("SELECT pg_advisory_xact_lock(hashtext('sluice_offsets')); CREATE TABLE IF NOT EXISTS {} ({})", table, kOffsetColumns));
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
  checked_.clear();
}

void SinkSession::check_is_not_source(const RowChange& change) {
  if (change.source == nullptr || !mirror_.is_origin(*change.source)) return;
  const TargetName target = mirror_.target_of(change.schema, change.table);
  if (!checked_.emplace(change.source->publication, target).second) return;
  // A publication of all tables includes a table as soon as it is created.
  if (change.operation != ChangeOperation::kTruncate) {
    writer_.finish();
    writer_.table(change.schema, change.table).adapt(change);
  }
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
void SinkSession::match_cut_names(RowChange& change) {
  for (Field& field : change.values) {
    const std::string_view name = field.value.exists() ? field.value.key() : "";
    if (name.size() <= kIdentifierBytesMax) continue;
    const TargetTable& target = writer_.table(change.schema, change.table);
    if (target.column(field.name) == nullptr && target.column(stored_name(name)) != nullptr) field.name = stored_name(name);
  }
}

void SinkSession::apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) {
  RowChange* const change = engine_.decode(*this, decoder_, record, topic, applied);
  if (change == nullptr) return;
  if (!config_.schema.empty()) change->schema = config_.schema;
  if (config_.follow_description) return apply_described(record, *change);
  const TableSchema* const described = prepare(record, *change);
  if (auto removal = change->row_may_be_missing ? sql::split_key_change(*change) : std::nullopt) writer_.write(*removal, {});
  writer_.write(*change, {.optimistic = first_attempt, .source_slot = header_or_empty(record, kSlotHeader), .described = described});
}

std::uint32_t SinkSession::apply_block(const Record& first, const BlockRows& rows, std::string_view topic) {
  AppliedChanges unused;
  RowChange& change = *decoder_.decode(first, topic, unused);
  change.schema = config_.schema;
  const TableSchema* const described = prepare(first, change);
  const BlockWriter::Options options{.change = {.optimistic = true, .described = described},
                                     .widens_for_values = widens_for_values(change, described)};
  return BlockWriter(writer_, config_, options).write(change, rows) ? rows.count : 1;
}

const TableSchema* SinkSession::prepare(const Record& record, RowChange& change) {
  if (!config_.payload_column.empty()) change.source_columns = {};
  if (config_.mode == Mode::kCdc) match_other_case(change);
  check_is_not_source(change);
  const TableSchema* described = description_of(record, change);
  const std::string_view header = described != nullptr ? header_or_empty(record, cdc::kTableSchemaHeader) : "";
  if (config_.mode != Mode::kCdc && (described != nullptr || change.source_columns.empty()))
    described = names_.rename(change, described, header.empty() ? kShortNames : kFreeNames);
  if (config_.mode != Mode::kCdc && !config_.create_tables) match_cut_names(change);
  key_ = key_names(record, change, described);  // a copy, because reloading the table's definition would invalidate the names
  for (const std::string& name : key_) decoder_.add_key(record, name, key_.size() == 1);
  if (config_.load.has_plan()) return described;
  if (described != nullptr && !header.empty() && !record.is_tombstone()) widen_columns(change, *described, header);
  if (widens_for_values(change, described)) widen_for_values(change);
  return described;
}

bool SinkSession::widens_for_values(const RowChange& change, const TableSchema* described) const {
  return described == nullptr && config_.create_tables && !config_.native_types && config_.mode != Mode::kCdc &&
         change.source_columns.empty();
}

void SinkSession::apply_described(const Record& record, RowChange& change) {
  const TableSchema* const described = names_.rename(change, &decoder_.description(), kFreeNames);
  if (!config_.may_add_column()) match_cut_names(change);
  // The key alone would create a table without its other columns.
  if (record.is_tombstone() && config_.may_create_table() && !writer_.table(change.schema, change.table).exists()) return;
  for (const TableColumn& column : described->columns) {
    if (column.key && change.operation != ChangeOperation::kInsert) decoder_.add_key(record, column.name, /*is_whole_key=*/false);
  }
  writer_.write(change, {.described = described, .column_options = header_or_empty(record, cdc::kColumnOptionsHeader)});
}

const TableSchema* SinkSession::description_of(const Record& record, const RowChange& change) {
  if (!config_.create_tables || config_.mode == Mode::kCdc || !config_.payload_column.empty()) return nullptr;
  if (!header_or_empty(record, cdc::kTableSchemaHeader).empty()) return schemas_.read(record);
  const auto has_field = [&](std::string_view name) { return std::ranges::count(change.values, name, &Field::name) > 0; };
  // A database's columns describe the rows inside an envelope.
  const bool is_envelope = !header_or_empty(record, cdc::kConnectColumnsHeader).empty() && has_field("op") && has_field("source");
  return change.source_columns.empty() && !is_envelope ? schemas_.read(record) : nullptr;
}

void SinkSession::widen_columns(const RowChange& change, const TableSchema& described, std::string_view header) {
  TargetTable& target = writer_.table(change.schema, change.table);
  if (target.fitted_description() == header) return;
  if (!target.exists()) {
    writer_.finish();
    target.adapt(change, &described);
  }
  if (target.wider_columns(described).empty()) return target.set_fitted_description(header);
  writer_.finish();
  target.widen(described);
  writer_.forget();
}

void SinkSession::widen_for_values(const RowChange& change) {
  TargetTable& target = writer_.table(change.schema, change.table);
  const TableSchema needed = target.converted_fields(change);
  if (needed.columns.empty()) return;
  writer_.finish();
  target.widen(needed);
  writer_.forget();
}

bool SinkSession::is_described_without_key(const Record& record, const RowChange& change) {
  if (!config_.create_tables || !config_.payload_column.empty() || record.is_tombstone()) return false;
  if (change.source_columns.empty() ? header_or_empty(record, cdc::kTableSchemaHeader).empty() : record.has_key()) return false;
  return std::ranges::none_of(schemas_.read(record)->columns, &TableColumn::key);
}

const std::vector<std::string>& SinkSession::key_names(const Record& record, RowChange& change, const TableSchema* described) {
  if (config_.mode != Mode::kUpsert || !config_.key_columns.empty()) return config_.key_columns;
  TargetTable& target = writer_.table(change.schema, change.table);
  if (!target.primary_key().empty()) return target.primary_key();
  const bool appends = is_described_without_key(record, change);
  if (!appends || !target.exists()) {
    writer_.finish();
    target.adapt(change, described, /*may_lack_key=*/appends);
  }
  if (target.primary_key().empty() && appends) {
    change.operation = ChangeOperation::kInsert;
    return target.primary_key();
  }
  if (target.primary_key().empty()) {
    throw ConnectorError("postgres.setup", fmt::format("table {} has no primary key to upsert by", target.sql_name()),
                         {.hint = "Add one, or set `key_columns` to the columns of a unique index."});
  }
  return target.primary_key();
}

void SinkSession::rollback(bool /*first_attempt*/) {
  writer_.discard();
  try {
    writer_.finish();
  } catch (const OutcomeError&) {
    // Rows that failed no longer matter, but a connection in an unknown state does.
    const auto status = PQtransactionStatus(sql_.get());
    if (status != PQTRANS_INERROR && status != PQTRANS_INTRANS) throw;
  }
  sql_.query(config_.rollback_statement());
  writer_.forget();  // the transaction may have contained DDL
  mirror_.tidy();
}

}  // namespace sluice::postgres
