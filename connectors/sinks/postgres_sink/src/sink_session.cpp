// SPDX-License-Identifier: Apache-2.0
#include "sink_session.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kCachedStatementsMax = 1024;
constexpr std::size_t kColumnsMax = 1600;

void check_fields(const std::vector<Field>& fields) {
  if (fields.size() > kColumnsMax) reject_record("the record has more than 1600 fields, PostgreSQL's column limit");
  std::set<std::string_view> seen;
  for (const Field& field : fields) {
    if (!seen.insert(field.name).second) reject_record(fmt::format("field {} appears twice", quote(field.name)));
  }
}

}  // namespace

SinkSession::SinkSession(const SinkConfig& config, const Context& context) : config_(config), sql_(config, context) {
  // The timeout frees the locks of a frozen instance. A commit must be durable before its records are reported as delivered.
  sql_.query(
      "SET idle_in_transaction_session_timeout = '30s'; SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5;"
      "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'");
}

sql::Session::Rows SinkSession::query(const std::string& statement) {
  const auto result = sql_.query(statement);
  Rows rows;
  for (int row = 0; row < result.size(); ++row) {
    rows.emplace_back();
    for (int column = 0; column < PQnfields(result.get()); ++column) rows.back().push_back(result.text(row, column));
  }
  return rows;
}

// An escape string means the same with any standard_conforming_strings.
std::string SinkSession::literal(std::string_view text) const {
  std::string out = "E'";
  for (const char c : text) out.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return out + '\'';
}

void SinkSession::check() {
  const std::string offsets = quote(config_.offsets_table);
  const auto allowed = sql_.query(
      "SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), has_schema_privilege(current_schema(), 'CREATE')) "
      "FROM unnest('{SELECT,INSERT,UPDATE}'::text[]) p",
      {offsets});
  if (!allowed.flag(0, 0)) {
    throw ConnectorError("postgres.setup", fmt::format("the user may not create or write the offsets table {}", offsets),
                         {.hint = "Grant CREATE on the current schema, or SELECT, INSERT and UPDATE on the table."});
  }
  const bool table_is_known = !config_.table.empty() && (config_.mode != Mode::kCdc || !config_.schema.empty());
  if (table_is_known && !config_.create_tables) TargetTable(sql_, config_, config_.schema, config_.table).require_exists();
}

void SinkSession::create_offsets_table_if_missing() {
  if (!sql_.query("SELECT to_regclass($1)", {quote(config_.offsets_table)}).is_null(0, 0)) return;
  // IF NOT EXISTS alone fails when two workers race.
  sql_.query(fmt::format(R"(
      SELECT pg_advisory_xact_lock(hashtext('sluice_offsets'));
      CREATE TABLE IF NOT EXISTS {} (
        connector text, topic text, partition integer, incarnation numeric, cluster_id text, next_offset bigint NOT NULL,
        applied jsonb, updated_at timestamptz NOT NULL DEFAULT now(),
        PRIMARY KEY (connector, topic, partition, incarnation, cluster_id)))",
                         quote(config_.offsets_table)));
}

bool SinkSession::is_record_fault(const ConnectorError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  // Each table has its own topic, so a referenced row may just not have arrived yet.
  if (response == nullptr || (response->sqlstate() == "23503" && config_.mode == Mode::kCdc)) return false;
  // Data exception, constraint violation, view check option, size limit, RAISE in a trigger, field named like a system column.
  constexpr auto kPrefixes = std::to_array<std::string_view>({"22", "23", "44", "54", "P0001", "42701"});
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return response->sqlstate().starts_with(prefix); });
}

void SinkSession::apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) {
  if (statements_.size() >= kCachedStatementsMax) {
    writer_.finish();
    clear_caches();
  }
  RowChange* const change = decoder_.decode(record, topic, applied);
  if (change == nullptr) return;
  if (!config_.schema.empty()) change->schema = config_.schema;
  if (!config_.payload_column.empty()) change->source_columns = {};
  if (change->changes_key) {
    // An identity column cannot be assigned even its own value.
    for (const Field& old : change->match) {
      std::erase_if(change->values, [&](const Field& field) { return field.name == old.name && field.value.text() == old.value.text(); });
    }
  }
  if (change->operation == ChangeOperation::kTruncate) {
    writer_.finish();
    table(*change).truncate(*change, header_or_empty(record, kSlotHeader));
    return;
  }
  key_ = key_names(*change);  // a copy, because reloading the table's definition would invalidate the names
  for (const std::string& name : key_) decoder_.add_key(record, name, key_.size() == 1);
  const Statement& chosen = statement(*change);
  chosen.bind(*change, row_, scratch_);
  writer_.write(chosen, row_, change->operation == ChangeOperation::kInsert || (first_attempt && change->expect_new));
}

TargetTable& SinkSession::table(const RowChange& change) {
  const std::pair<std::string, std::string> name(change.schema, change.table);
  if (const auto found = tables_.find(name); found != tables_.end()) return found->second;
  writer_.finish();
  return tables_.try_emplace(name, sql_, config_, change.schema, change.table).first->second;
}

const std::vector<std::string>& SinkSession::key_names(const RowChange& change) {
  if (config_.mode != Mode::kUpsert || !config_.key_columns.empty()) return config_.key_columns;
  TargetTable& target = table(change);
  if (target.primary_key().empty()) {
    writer_.finish();
    target.adapt(change);
  }
  if (target.primary_key().empty()) {
    throw ConnectorError("postgres.setup", fmt::format("table {} has no primary key to upsert by", target.sql_name()),
                         {.hint = "Add one, or set `key_columns` to the columns of a unique index."});
  }
  return target.primary_key();
}

const Statement& SinkSession::statement(const RowChange& change) {
  // The separators never occur in UTF-8.
  const bool fields_are_text = config_.mode == Mode::kCdc || !change.source_columns.empty();
  shape_ = {static_cast<char>(change.operation), static_cast<char>(change.match_whole_row), static_cast<char>(change.changes_key),
            static_cast<char>(fields_are_text)};
  shape_.append(change.schema).append("\xFF").append(change.table);
  for (const Field& field : change.values) shape_.append("\xFF").append(field.name);
  for (const Field& field : change.match) shape_.append("\xFE").append(field.name);
  if (const auto found = statements_.find(shape_); found != statements_.end()) return found->second;
  check_fields(change.values);
  check_fields(change.match);
  writer_.finish();
  TargetTable& target = table(change);
  target.adapt(change);
  return statements_.try_emplace(shape_, target, change, fields_are_text).first->second;
}

void SinkSession::rollback(bool /*first_attempt*/) {
  try {
    writer_.finish();
  } catch (const OutcomeError&) {
    // Rows that failed no longer matter, but a connection in an unknown state does.
    const auto status = PQtransactionStatus(sql_.get());
    if (status != PQTRANS_INERROR && status != PQTRANS_INTRANS) throw;
  }
  sql_.query("ROLLBACK");
  clear_caches();  // the transaction may have contained DDL
}

void SinkSession::clear_caches() {
  writer_.forget_statements();
  statements_.clear();
  tables_.clear();
}

}  // namespace sluice::postgres
