// SPDX-License-Identifier: Apache-2.0
#include "sink_session.hpp"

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

SinkSession::SinkSession(const SinkConfig& config, const Context& context)
    : config_(config), sql_(config, context), offsets_(sql_, config.offsets_table), decoder_(config), writer_(sql_) {
  // The timeout frees the locks of a frozen instance. A commit must be durable before its records are reported as delivered.
  sql_.query(
      "SET idle_in_transaction_session_timeout = '30s'; SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5;"
      "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'");
}

Progress SinkSession::begin(const OffsetStore::Key& key) {
  sql_.query("BEGIN");
  return offsets_.lock(key);
}

void SinkSession::apply(const Record& record, std::string_view topic, Progress& progress, bool optimistic) {
  if (statements_.size() >= kCachedStatementsMax) {
    writer_.finish();
    clear_caches();
  }
  if (!decoder_.decode(record, topic, progress, change_)) return;
  if (change_.operation == Operation::kTruncate) {
    writer_.finish();
    table().truncate(change_);
    return;
  }
  // A copy, because reloading the table's definition would invalidate the names.
  const std::vector<std::string> key = config_.mode == SinkMode::kUpsert ? upsert_key() : config_.key_columns;
  decoder_.add_key(record, key, change_);
  const Statement& chosen = statement();
  chosen.bind(change_, row_, scratch_);
  writer_.write(chosen, row_, change_.operation == Operation::kInsert || (optimistic && change_.expect_new));
}

TargetTable& SinkSession::table() {
  const std::pair<std::string, std::string> name(change_.schema, change_.table);
  if (const auto found = tables_.find(name); found != tables_.end()) return found->second;
  writer_.finish();
  return tables_.try_emplace(name, sql_, config_, change_.schema, change_.table).first->second;
}

const std::vector<std::string>& SinkSession::upsert_key() {
  if (!config_.key_columns.empty()) return config_.key_columns;
  TargetTable& target = table();
  if (target.primary_key().empty()) {
    writer_.finish();
    target.adapt(change_);
  }
  if (target.primary_key().empty()) {
    throw ConnectorError("postgres.setup", fmt::format("table {} has no primary key to upsert by", target.sql_name()),
                         {.hint = "Add one, or set `key_columns` to the columns of a unique index."});
  }
  return target.primary_key();
}

const Statement& SinkSession::statement() {
  // The separators never occur in UTF-8.
  const bool fields_are_text = config_.mode == SinkMode::kCdc || !change_.source_columns.empty();
  shape_ = {static_cast<char>(change_.operation), static_cast<char>(change_.match_whole_row), static_cast<char>(change_.changes_key),
            static_cast<char>(fields_are_text)};
  shape_.append(change_.schema).append("\xFF").append(change_.table);
  for (const Field& field : change_.values) shape_.append("\xFF").append(field.name);
  for (const Field& field : change_.match) shape_.append("\xFE").append(field.name);
  if (const auto found = statements_.find(shape_); found != statements_.end()) return found->second;
  check_fields(change_.values);
  check_fields(change_.match);
  writer_.finish();
  TargetTable& target = table();
  target.adapt(change_);
  return statements_.try_emplace(shape_, target, change_, fields_are_text).first->second;
}

void SinkSession::commit(const OffsetStore::Key& key, const Progress& progress) {
  writer_.finish();
  offsets_.store(key, progress);
  sql_.query("COMMIT");
}

void SinkSession::rollback() {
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
