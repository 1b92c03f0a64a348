// SPDX-License-Identifier: Apache-2.0
#include "snapshot/read_only_view.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "event_writer.hpp"
#include "snapshot/chunk_reader.hpp"

namespace sluice::postgres {
namespace {

constexpr std::string_view kLockTimeoutState = "55P03";
// A query returns the rows that it would in psql.
constexpr const char* kEnterQuery = "SAVEPOINT one_table; SET LOCAL row_security = on; SET LOCAL TimeZone TO DEFAULT";
// The snapshot's text changes whenever a write transaction of the server ends. A standby does not list the open transactions, so its text
// proves nothing while there are any. After a restart, the same transaction ids can stand for other rows. The crash of a
// backend empties the unlogged tables and keeps the start time, but it resets the statistics.
constexpr const char* kIdentifySnapshot = R"(
    SELECT CASE WHEN pg_is_in_recovery() AND txid_snapshot_xmin(s) <> txid_snapshot_xmax(s) THEN ''
      ELSE concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()), s) END
    FROM txid_current_snapshot() s)";

// Connection failures, conflicts with a standby's recovery, a lack of resources, lock timeouts, cancellations and expired snapshots.
bool needs_new_snapshot(const SqlError& error) {
  constexpr std::array kStarts{"08", "40", "53", "55P03", "57", "72"};
  return std::ranges::any_of(kStarts, [&](const char* start) { return error.sqlstate().starts_with(start); });
}

}  // namespace

ReadOnlyView::ReadOnlyView(const CdcConfig& config, const Context& context)
    : config_(config), context_(context), sql_(config, context, Workload::kLongRead) {
  Pipeline pipeline(sql_);
  pipeline.add(R"(
      SELECT system_identifier || '/' || current_database(),
        current_setting('max_locks_per_transaction')::bigint * current_setting('max_connections')::bigint / 2
      FROM pg_control_system())");
  pipeline.add("SELECT coalesce(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0', 0)");
  const std::vector<Rows> facts = pipeline.run_each();
  facts[0].check();
  origin_ = facts[0].text(0, 0);
  locks_max_ = facts[0].number(0, 1);
  // Aurora refuses these functions on a replica, and without logical replication.
  position_ = facts[1].status() == PGRES_TUPLES_OK ? static_cast<std::int64_t>(facts[1].number(0, 0)) : 0;
}

ReadOnlyView::Listing ReadOnlyView::list() {
  sql_.enqueue(kBeginSnapshot);
  Listing listing = describe();
  // A savepoint cannot export its snapshot, so a refusal would end the transaction that reads the tables.
  exports_snapshot_ = config_.jobs > 1 && tables_.size() > 1;
  try {
    sql_.query(exports_snapshot_ ? "SELECT pg_export_snapshot(); COMMIT" : "COMMIT");
  } catch (const SqlError&) {
    if (PQtransactionStatus(sql_.get()) != PQTRANS_INERROR) throw;
    exports_snapshot_ = false;
    sql_.query("ROLLBACK");
  }
  return listing;
}

ReadOnlyView::Listing ReadOnlyView::describe() {
  Listing listing{.scope = fmt::format("{} {} {}", origin_, config_.topic_prefix, config_.whole_transactions), .position = position_};
  tables_.clear();
  queries_.clear();
  if (!config_.query.empty()) {
    add_query({.name = {.schema = "public", .name = config_.query_name}, .sql = config_.query}, listing);
    return listing;
  }
  const Observation seen = catalog_.describe(CdcState());
  for (const auto& [oid, table] : seen.tables) {
    tables_.push_back(table);
    listing.tables.push_back({.id = table->name.sql(),
                              .label = table->name.label(),
                              .container = table->name.schema,
                              .name = table->name.name,
                              .rows_estimate = table->rows_estimate,
                              .problem = table->blocked ? table->blocked : table->unreadable});
  }
  for (const auto& [subject, problem] : seen.notes) cdc::add_condition(listing.conditions, subject, problem, Severity::kInfo);
  for (const auto& [entry, problem] : seen.warnings) {
    if (problem.code != "postgres.no_table" || cdc::NamePattern::parse(entry)->has_wildcard()) {
      cdc::add_condition(listing.conditions, entry, problem, Severity::kWarning);
    } else if (auto view = config_.views ? QueryRead::of_view(sql_, entry) : std::nullopt) {
      add_query(*std::move(view), listing);
    } else {
      listing.tables.push_back(
          {.id = entry, .label = entry.find('.') == std::string::npos ? "public." + entry : entry, .problem = problem});
    }
  }
  return listing;
}

void ReadOnlyView::add_query(QueryRead query, Listing& listing) {
  const TableName& name = query.name;
  if (std::ranges::count(listing.tables, name.sql(), &Table::id) > 0) return;
  Table table{.id = name.sql(), .label = name.label(), .container = name.schema, .name = name.name};
  try {
    sql_.query(kEnterQuery);
    query.describe(sql_);
    table.problem = cdc::result_problem("postgres.table", query.columns, config_);
    // This keeps the statement's locks, and with them its columns.
    sql_.query("SET LOCAL row_security = off; SET LOCAL TimeZone = UTC; RELEASE SAVEPOINT one_table");
  } catch (const SqlError& error) {
    if (needs_new_snapshot(error)) throw;
    table.problem = {"postgres.table", error.what(), cdc::kQueryHint};
    sql_.query(kLeaveSavepoint);
  }
  queries_.emplace(listing.tables.size(), std::move(query));
  listing.tables.push_back(std::move(table));
}

// TRUNCATE and rewriting migrations make a table look empty to an older snapshot. LOCK does not start the snapshot, so the locks precede
// it. A table without a lock is checked when it is read: the user may have only column grants, and other sessions need the lock table too.
ReadOnlyView::Listing ReadOnlyView::begin(const std::set<std::string>& ids) {
  sql_.query(fmt::format("{}; SET LOCAL lock_timeout = '10s'", kBeginSnapshot));
  std::vector<std::shared_ptr<const TableDefinition>> readable;
  std::size_t locks = 0;
  for (const auto& table : tables_) {
    if (!ids.contains(table->name.sql())) continue;
    locks += 1 + (table->partitioned ? table->members.size() : 0);
    if (locks > locks_max_) break;
    if (table->unreadable) {
      lock(TableSpan(&table, 1));
    } else {
      readable.push_back(table);
    }
  }
  if (readable.size() < 2 || !lock(readable)) {
    for (const auto& table : readable) lock(TableSpan(&table, 1));
  }
  Listing listing = describe();
  listing.snapshot = sql_.query(kIdentifySnapshot).text(0, 0);
  if (holds_unchecked_text(sql_)) sql_.query("SET LOCAL client_encoding = SQL_ASCII");
  return listing;
}

bool ReadOnlyView::lock(TableSpan tables) {
  const bool waits = tables.size() == 1;
  std::string list;
  for (const auto& table : tables) append_item(list, (table->partitioned ? "" : "ONLY ") + table->name.sql());
  try {
    sql_.query(fmt::format("SAVEPOINT one_table; LOCK TABLE {} IN ACCESS SHARE MODE{}; RELEASE SAVEPOINT one_table", list,
                           waits ? "" : " NOWAIT"));
  } catch (const SqlError& error) {
    if (waits && error.sqlstate() == kLockTimeoutState) {
      throw ConnectorError("postgres.snapshot", fmt::format("another session has locked table {}", tables.front()->name.sql()),
                           {.hint = "The connector retries. Wait for the migration, or end its transaction."});
    }
    if (error.sqlstate() != kLockTimeoutState && needs_new_snapshot(error)) throw;
    sql_.query(kLeaveSavepoint);
    return false;
  }
  for (const auto& table : tables) locked_.insert(table->name.oid);
  return true;
}

// A query comes before or after all tables, so it finds the connection free.
void ReadOnlyView::expect(const std::deque<std::size_t>& tables) {
  std::vector<std::shared_ptr<const TableDefinition>> due;
  for (const std::size_t index : tables) {
    if (!queries_.contains(index)) due.push_back(tables_.at(index));
  }
  // select() cannot use the connection between the tables of a group.
  if (!due.empty()) due.front()->types->look_up(sql_);
  reads_.emplace(config_, context_, sql_, std::move(due), locked_, exports_snapshot_ ? config_.jobs : 1);
}

ReadOnlyView::Layout ReadOnlyView::select(std::size_t table, std::int64_t commit, std::int64_t time_us) {
  query_ = queries_.contains(table) ? &queries_.at(table) : nullptr;
  table_ = query_ != nullptr ? nullptr : tables_.at(table);
  const TableName& name = table_ ? table_->name : query_->name;
  TableLayout layout =
      table_ ? layout_of(*table_, sql_) : TableLayout{.name = name, .format = RowFormat(query_->columns, sql_), .column_ids = {}};
  trimmer_ = config_.trim_padding && !config_.is_debezium() ? cdc::PaddingTrimmer(layout.format.columns()) : cdc::PaddingTrimmer();
  // A read with another `trim_padding` starts the table again.
  cdc::Fingerprint order;
  if (table_) order.add(static_cast<std::int64_t>(table_->shape.basis)).add(table_->shape.filenode);
  if (!trimmer_.empty()) order.add("trimmed");
  std::string source = cdc::json_text([&](JsonWriter& json) {
    write_source_names(config_, PQdb(sql_.get()), name, json.begin_object());
    json.key("snapshot").string("true").key("txId").null().key("ts_ms").number(time_us / 1000).key("lsn").number(commit).end_object();
  });
  return {.rows = std::move(layout.format),
          .topic = config_.whole_transactions ? "" : name.topic(config_),
          .info = {.origin = origin_,
                   .id = std::to_string(name.oid),
                   .schema = name.schema,
                   .name = name.name,
                   .has_column_ids = table_ != nullptr,
                   .column_ids = layout.column_ids.value_or(Numbers()),
                   .generated = std::move(layout.generated)},
          .source = std::move(source),
          .key = table_ ? key_positions(*table_) : std::vector<std::size_t>(),
          .order = !table_ ? 0 : order.value()};
}

void ReadOnlyView::open(const Key& after) {
  if (query_ != nullptr) {
    sql_.query(kEnterQuery);
    return sql_.stream(query_->sql);
  }
  try {
    reads_->open(*table_, after, allows_typed_cells_);
  } catch (const SqlError& error) {
    abandon_table(error);
  }
}

bool ReadOnlyView::next_of_query(Tuple& row) {
  try {
    query_row_ = sql_.next_row();
  } catch (const SqlError& error) {
    abandon_table(error);
  }
  if (!query_row_) {
    sql_.query(kLeaveSavepoint);
    return false;
  }
  read_tuple(query_row_, row);
  if (row.size() != query_->columns.size()) throw ConnectorError("postgres.snapshot", "the result's columns have changed");
  query_->move_to_utc(row, utc_cells_);
  return true;
}

bool ReadOnlyView::next(Tuple& row) {
  if (!(query_ != nullptr ? next_of_query(row) : next_of_table(row))) return false;
  trimmer_.trim(row);
  return true;
}

bool ReadOnlyView::next_of_table(Tuple& row) {
  try {
    return reads_->next(row);
  } catch (const SqlError& error) {
    abandon_table(error);
  }
}

void ReadOnlyView::abandon_table(const SqlError& error) {
  if (needs_new_snapshot(error)) throw;
  // libpq still has the end of a failed COPY.
  while (sql_.next_result()) {
  }
  sql_.query(kLeaveSavepoint);
  throw RecordError("postgres.snapshot", error.what(), {.hint = query_ != nullptr ? cdc::kQueryHint : ""});
}

}  // namespace sluice::postgres
