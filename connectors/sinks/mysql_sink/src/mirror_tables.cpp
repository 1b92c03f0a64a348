// SPDX-License-Identifier: Apache-2.0
#include "mirror_tables.hpp"

#include <mysqld_error.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>

#include "bulk_dialect.hpp"
#include "connectors/lib/mysql/private_table.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/sql/block_changes.hpp"
#include "schema_follower.hpp"
#include "sink_session.hpp"
#include "type_map.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr int kLockWaitSeconds = 10;
constexpr int kRetryLockWaitSeconds = 1;
constexpr std::size_t kTablesWorthAConnection = 8;  // DdlConnection::catalog may open one, in about as many round trips

// Whether the body of a trigger has a statement that writes the table, or names a routine that has one. `routines` has their bodies by
// lower-case name, and loses the ones that were searched.
bool trigger_writes(const std::string& body, std::string_view database, std::string_view table,
                    std::multimap<std::string, std::string>& routines) {
  constexpr auto kVerbs = std::to_array<std::string_view>({"insert", "replace", "into", "update", "ignore", "low_priority"});
  constexpr std::string_view kSeparators = " \t\r\n(),;.=`";
  std::vector<std::string> words;
  for (std::size_t start = 0; (start = body.find_first_not_of(kSeparators, start)) != std::string::npos;) {
    const bool is_quoted = start > 0 && body[start - 1] == '`';
    const std::size_t end = std::min(body.find_first_of(is_quoted ? "`" : kSeparators, start), body.size());
    words.push_back(sql::lower_case(std::string_view(body).substr(start, end - start)));
    start = end;
  }
  const auto names_table = [&](std::size_t i) { return i < words.size() && words[i] == sql::lower_case(table); };
  for (std::size_t i = 1; i < words.size(); ++i) {
    const bool follows_verb = std::ranges::count(kVerbs, words[i - 1]) > 0 || (i > 1 && words[i - 2] == "delete" && words[i - 1] == "from");
    if (follows_verb && (names_table(i) || (words[i] == sql::lower_case(database) && names_table(i + 1)))) return true;
    while (const auto routine = routines.extract(words[i])) {
      if (trigger_writes(routine.mapped(), database, table, routines)) return true;
    }
  }
  return false;
}

}  // namespace

MirrorTables::MirrorTables(sql::Session& session, Connection& sql, const Settings& settings, const Context& context, ChangeWriter& writer)
    : MirrorTarget(session, kDialect, settings), sql_(sql), settings_(settings), context_(context), writer_(writer) {
  if (settings.mode != Mode::kCdc) return;
  // The tables of a mirror advance independently, and the source has its own events for cascaded changes.
  const std::vector<std::string> facts =
      sql.query_together({"SET foreign_key_checks = 0", "SELECT DATABASE(), @@log_bin AND @@binlog_format = 'STATEMENT'"})
          .back()
          .rows.at(0);
  database_ = fmt::format("[{}/{}]", sql.server_identity(), facts.at(0));
  // A transaction must see the tables that DdlConnection creates. A binary log of statements does not allow READ COMMITTED.
  const bool logs_statements = facts.at(1) == "1";
  sql.query(fmt::format("SET SESSION TRANSACTION ISOLATION LEVEL {}", logs_statements ? "SERIALIZABLE" : "READ COMMITTED"));
  set_lock_wait(kLockWaitSeconds);
}

void MirrorTables::set_lock_wait(int seconds) {
  if (std::exchange(lock_wait_seconds_, seconds) == seconds) return;
  sql_.query(fmt::format("SET lock_wait_timeout = {0}, innodb_lock_wait_timeout = {0}", seconds));
  ddl_.set_lock_wait(seconds);
}

void MirrorTables::start_transaction() {
  if (settings_.mode != Mode::kCdc) return;
  ddl_.end_transaction();
  staging_.start_transaction();
  end_records();
  set_lock_wait(kLockWaitSeconds);
  if (sql_.needs_larger_packets()) throw ConnectorError("mysql.connection", "reconnecting to use the server's new max_allowed_packet");
}

std::vector<Connection::Rows> MirrorTables::read_ahead(const std::vector<std::string>& statements,
                                                       const std::vector<sql::UpcomingTable>& tables) {
  std::vector<Connection::Rows> results;
  for (Connection::Result& result : writer_.flush_with(statements)) results.push_back(std::move(result.rows));
  std::set<std::string> names;
  for (const sql::UpcomingTable& table : tables) names.insert(table.target.table);
  if (names.size() < 2) return results;
  std::vector<std::string> unknown = states_.expect(names);
  std::erase_if(unknown, [&](const std::string& name) { return writer_.knows(name); });
  if (unknown.size() >= kTablesWorthAConnection) writer_.read_tables(unknown, ddl_.catalog());
  return results;
}

void MirrorTables::expect_inspections(const std::vector<TargetName>& targets) {
  std::set<std::string> names;
  for (const TargetName& target : targets) names.insert(target.table);
  states_.expect(names);
}

void MirrorTables::next_record() {
  ddl_.next_record();
  states_.end_record();
  is_in_record_ = true;
}

void MirrorTables::end_records() {
  is_in_record_ = false;
  states_.clear();
  triggers_.reset();
}

void MirrorTables::shorten_lock_waits() {
  set_lock_wait(kRetryLockWaitSeconds);
}

void MirrorTables::committed() {
  end_records();
  staging_.clean_up();
  indexes_.create_pending();
  ddl_.end_transaction();
}

bool MirrorTables::prepare_tracking() {
  staging_.forget();
  const std::array<mysql::PrivateTable, 2> tables{
      {{.name = std::string(sql::kTablesTable),
        .definitions = "connector VARBINARY(255), target VARBINARY(2000), state MEDIUMBLOB NOT NULL",
        .primary_key = "connector, target",
        .is_shared = true},
       {.name = std::string(sql::kHeldTable),
        .definitions = "connector VARBINARY(255), queue VARBINARY(2000), seq BIGINT UNSIGNED, records MEDIUMBLOB NOT NULL",
        .primary_key = "connector, queue, seq",
        .is_shared = true}}};
  try {
    for (const mysql::PrivateTable& table : tables) {
      mysql::create_private_table(sql_, table);
      sql_.query_together({fmt::format("INSERT INTO {0} SELECT * FROM {0} WHERE FALSE", table.name),
                           fmt::format("UPDATE {} SET connector = '' WHERE FALSE", table.name),
                           fmt::format("DELETE FROM {} WHERE FALSE", table.name)});
    }
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_TABLEACCESS_DENIED_ERROR && error.number() != ER_COLUMNACCESS_DENIED_ERROR) throw;
    return false;
  }
  committed();
  return true;
}

std::string MirrorTables::bytes_literal(std::string_view bytes) const {
  return "_binary" + sql_.literal(bytes);
}

std::string MirrorTables::hex_of(std::string_view column) const {
  return fmt::format("HEX({})", column);
}

// Escapes and hexadecimal digits double the size. The rest is left for the statement.
std::size_t MirrorTables::bytes_max() const {
  return sql_.max_statement_bytes() / 3;
}

bool MirrorTables::is_table_fault(const OutcomeError& error) const {
  if (dynamic_cast<const sql::RepeatTransaction*>(&error) != nullptr) return false;
  const auto* const response = dynamic_cast<const mysql::ServerError*>(&error);
  if (response == nullptr) {
    const Outcome& outcome = error.outcome();
    return outcome.scope == OutcomeScope::kRecord || outcome.code == "mysql.setup" || outcome.code == "mirror.renamed" ||
           outcome.code == sql::kValuesLost;
  }
  // Connection, transaction state, login, deadlock, interruption and memory errors concern every table.
  constexpr auto kServerStates = std::to_array<std::string_view>({"08", "25", "28", "40", "70", "HY001"});
  constexpr auto kServerErrors = std::to_array<unsigned>({ER_DISK_FULL, ER_RECORD_FILE_FULL, ER_OUT_OF_RESOURCES, ER_ERROR_DURING_COMMIT,
                                                          ER_OPTION_PREVENTS_STATEMENT, ER_READ_ONLY_MODE, ER_TABLE_DEF_CHANGED});
  return std::ranges::none_of(kServerStates, [&](std::string_view prefix) { return response->sqlstate().starts_with(prefix); }) &&
         std::ranges::count(kServerErrors, response->number()) == 0;
}

std::string MirrorTables::cure(const OutcomeError& error) const {
  static const std::map<unsigned, std::string_view> kCures = {
      {ER_NO_DEFAULT_FOR_FIELD, "Drop that column at the target, or give it a default."},
      {ER_NO_PARTITION_FOR_GIVEN_VALUE, "Add the partition at the target."},
      {ER_TABLEACCESS_DENIED_ERROR, "Grant the sink's user that privilege on the database."},
      {ER_LOCK_WAIT_TIMEOUT, "End the transaction that locks the table at the target."}};
  const auto* const response = dynamic_cast<const mysql::ServerError*>(&error);
  if (response != nullptr && mysql::needs_primary_key(*response)) return kKeylessSourceHint;
  const auto found = response == nullptr ? kCures.end() : kCures.find(response->number());
  return found == kCures.end() ? "" : std::string(found->second);
}

TargetName MirrorTables::target_of(std::string_view schema, std::string_view table) {
  return {.table = writer_.target_name(schema, table)};
}

// All tables have the same identity. SchemaFollower notices one that was created again.
sql::TargetState MirrorTables::inspect(const TargetName& target) {
  writer_.check_name(target.table);
  ddl_.note_use(target.table);
  if (!is_in_record_) states_.end_record();
  const auto state = states_.read(target.table);
  const std::string revision = state ? state->revision() : "";
  if (std::exchange(revisions_[target.table], revision) != revision) {
    forget(target, state ? state->definition : "");
    indexes_.forget(target.table);
    warn_about_triggers(target.table);
  }
  return {.identity = state ? "table" : "", .revision = revision};
}

void MirrorTables::forget(const TargetName& target, std::string_view kept_checksum) {
  writer_.forget(target.table, kept_checksum);
  writer_.forget(sql::staging_table(target));
}

void MirrorTables::warn_about_triggers(const std::string& table) {
  if (!triggers_) {
    triggers_ = sql_.query(
        "SELECT trigger_name, event_object_table, action_statement, action_timing = 'BEFORE' AND event_manipulation <> 'DELETE' "
        "FROM information_schema.triggers WHERE event_object_schema = DATABASE()");
    routines_.clear();
    constexpr const char* kRoutines =
        "SELECT routine_name, routine_definition FROM information_schema.routines WHERE routine_schema <> 'sys'";
    for (const auto& row : triggers_->empty() ? Connection::Rows() : sql_.query(kRoutines))
      routines_.emplace(sql::lower_case(row.at(0)), row.at(1));
  }
  const Connection::Rows& triggers = *triggers_;
  auto unsearched = routines_;
  const auto found = std::ranges::find_if(triggers, [&](const auto& row) {
    const bool is_own = sql_.folds_names() ? sql::same_ignoring_case(row.at(1), table) : row.at(1) == table;
    return (is_own && row.at(3) == "1") || trigger_writes(row.at(2), settings_.database, table, unsearched);
  });
  if (found == triggers.end()) return context_.clear_condition("mysql.triggers", table);
  context_.set_condition({.code = "mysql.triggers",
                          .subject = table,
                          .text = fmt::format("table {} has the trigger {}, which can change the mirrored rows of {}",
                                              quote_name(found->at(1)), quote_name(found->at(0)), quote_name(table)),
                          .hint = "Drop the trigger, restart the connector, and run `sluice mirror verify --repair`."});
}

bool MirrorTables::is_empty(const TargetName& target) {
  const std::string select = fmt::format("SELECT 1 FROM {} LIMIT 1", quote_name(target.table));
  // This record may alter the table next. A read in the session would block that, because it keeps its metadata lock.
  if (is_in_record_ && ddl_.is_first_use(target.table)) return ddl_.query(select).empty();
  return writer_.flush_with({select}).front().rows.empty();
}

void MirrorTables::check_is_not_source(const TargetName& target, const cdc::TableInfo& info) {
  if (info.publication.find(database_) == std::string::npos || (!settings_.table.empty() && target.table != info.name)) return;
  throw ConfigError(
      "/database",
      fmt::format("refusing to write database {}: the source captures its table {}", quote_name(settings_.database), quote_name(info.name)),
      "Point the sink at a database that the source does not capture.");
}

std::string MirrorTables::follow(const sql::SchemaChange& change) {
  forget(change.target);
  try {
    std::string lost = SchemaFollower(sql_, ddl_, settings_, writer_.exact_collation(), change).run(states_.read(change.target.table));
    read_followed(change);
    return lost;
  } catch (const ConnectorError& error) {
    // The earlier events must not be held with this one, because they would not fit the table after its migration.
    if (is_table_fault(error)) ddl_.require_first_use(change.target.table);
    throw;
  }
}

void MirrorTables::read_followed(const sql::SchemaChange& change) {
  const std::string& name = change.target.table;
  Connection& catalog = ddl_.catalog();
  const mysql::ReadAhead ahead(catalog, std::vector{TableState::queries(catalog, name), Table::queries(catalog, name)});
  states_.set(name, TableState::read(catalog, name));
  const Table& table = writer_.table(name, catalog);
  for (sql::TrackedColumn& column : change.after) {
    const Table::Definition* const target = table.definition(column.name);
    column.number = target == nullptr ? 0 : target->position;
  }
}

void MirrorTables::review_types(const TargetName& target, std::vector<mirror::LostType>& lost) {
  MirrorTarget::review_types(target, lost);
  std::erase_if(lost, [&](const mirror::LostType& each) {
    const Table::Definition* const column = writer_.table(target.table).definition(each.column->name);
    return column != nullptr && !column->collation.empty() && column->collation == each.column->details.collation;
  });
}

std::vector<std::string> MirrorTables::missing_generated(const TargetName& target, std::vector<std::string> names) {
  std::erase_if(names, [&](const std::string& name) {
    const Column* const column = writer_.table(target.table).find(name);
    return column != nullptr && column->generated;
  });
  return names;
}

std::string MirrorTables::expression_version(const TargetName& target, const std::string& column) {
  const auto rows =
      sql_.query(fmt::format("SELECT CRC32(generation_expression) FROM information_schema.columns WHERE table_schema = DATABASE() "
                             "AND table_name = {} AND column_name = {} AND generation_expression <> ''",
                             sql_.literal(target.table), sql_.literal(column)));
  return rows.empty() ? "" : rows.front().at(0);
}

void MirrorTables::rename(const TargetName& from, const TargetName& to) {
  writer_.flush();
  writer_.forget();
  states_.clear();
  triggers_.reset();
  const bool exists = ddl_.acquire(from.table).has_value();
  ddl_.acquire(to.table);
  // A killed instance may have done it meanwhile.
  if (exists) ddl_.query(fmt::format("RENAME TABLE {} TO {}", quote_name(from.table), quote_name(to.table)));
}

bool MirrorTables::has_more_rows(const TargetName& target, std::uint64_t count) {
  writer_.flush();
  ddl_.require_first_use(target.table);
  return !ddl_.query(fmt::format("SELECT 1 FROM {} LIMIT {}, 1", quote_name(target.table), count)).empty();
}

// The server would drop the table in spite of views and foreign keys. It shows a view's definition only to a user with SHOW VIEW.
std::string MirrorTables::remove(const TargetName& target, const TargetName& /*successor*/) {
  writer_.flush();
  const bool exists = ddl_.acquire(target.table).has_value();
  const Connection::Rows dependents =
      ddl_.query(fmt::format("SELECT 'a foreign key of table', table_name FROM information_schema.referential_constraints "
                             "WHERE unique_constraint_schema = DATABASE() AND referenced_table_name = {0} AND table_name <> {0} UNION ALL "
                             "SELECT 'the view', table_name FROM information_schema.views WHERE LOCATE({1}, view_definition) > 0",
                             sql_.literal(target.table), sql_.literal(quote_name(settings_.database) + '.' + quote_name(target.table))));
  if (!dependents.empty()) return fmt::format("{} {} depends on it", dependents[0].at(0), quote_name(dependents[0].at(1)));
  writer_.forget();
  states_.clear();
  triggers_.reset();
  indexes_.forget(target.table);
  try {
    if (exists) ddl_.query("DROP TABLE " + quote_name(target.table));
  } catch (const mysql::ServerError& error) {
    if (error.number() == ER_LOCK_WAIT_TIMEOUT || !is_table_fault(error)) throw;
    return error.what();
  }
  return "";
}

const Table& MirrorTables::definition(const TargetName& target) {
  return writer_.knows(target.table) ? writer_.table(target.table) : writer_.table(target.table, ddl_.catalog());
}

std::vector<std::string> MirrorTables::missing_derived(const TargetName& target, std::vector<std::string> names) {
  std::erase_if(names, [&](const std::string& name) { return definition(target).find(name) != nullptr; });
  return names;
}

void MirrorTables::add_derived(const sql::TrackedTable& table, const std::vector<sql::TrackedColumn>& columns) {
  const std::string& name = table.target.table;
  const std::vector<std::string> types = map_types(columns, {});
  for (std::size_t i = 0; settings_.create_tables && i < columns.size(); ++i) {
    if (definition(table.target).find(columns[i].name) != nullptr) continue;
    writer_.flush();
    ddl_.acquire(name);
    forget(table.target);
    states_.clear();
    // A killed instance may have done it meanwhile.
    if (definition(table.target).find(columns[i].name) != nullptr) continue;
    ddl_.query(fmt::format("ALTER TABLE {} ADD {} {}", quote_name(name), quote_name(columns[i].name),
                           define_type(types[i], /*key=*/false, writer_.exact_collation())));
    forget(table.target);
  }
  if (table.reloading) staging_.add_derived(table, definition(table.target));
}

void MirrorTables::begin_staging(const sql::TrackedTable& table) {
  writer_.flush();
  staging_.begin(table);
}

void MirrorTables::finish_staging(const sql::TrackedTable& table) {
  writer_.flush();
  staging_.finish(table);
}

void MirrorTables::drop_staging(const TargetName& target) {
  writer_.flush();
  staging_.drop(target);
}

void MirrorTables::write(const TargetName& target, RowChange& change, WriteOptions options) {
  try {
    options.staging ? staging_.write(target, change) : write_live(target, change);
  } catch (const OutcomeError& error) {
    // The error of an earlier change comes first.
    if (is_table_fault(error)) writer_.flush();
    throw;
  }
}

bool MirrorTables::write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) {
  sql::BlockChanges changes(kDialect.record_error);
  std::vector<blocks::Cursor> cursors = rows.cursors();
  std::vector<blocks::Cell> cells(cursors.size());
  for (std::uint32_t row = 0; row < rows.count; ++row) {
    for (std::size_t i = 0; i < cells.size(); ++i) cells[i] = cursors[i].next();
    write(target, changes.of_row(first, rows.block.shape(), cells), options);
  }
  return true;
}

void MirrorTables::write_live(const TargetName& target, RowChange& change) {
  if (change.match_whole_row && settings_.create_tables && !change.match.empty()) {
    std::vector<std::string> columns;
    columns.reserve(change.match.size());
    for (const Field& field : change.match) columns.emplace_back(field.name);
    indexes_.require(target.table, std::move(columns));
  }
  const Table& table = writer_.table(target.table);
  const rows::Description& row = writer_.describer().describe(change);
  writer_.prepare(table, change, row);
  writer_.write(table, change, row);
}

bool MirrorTables::write_bulk(const mirror::BulkOperation& operation, WriteOptions options) {
  writer_.flush();
  const TargetName& target = operation.tables.at(0)->target;
  for (const sql::Lookup& lookup : sql::lookups_of(operation)) {
    std::vector<std::string> columns;
    for (const sql::LookupColumn& column : lookup) {
      if (!column.folded) columns.push_back(column.name);
    }
    if (settings_.create_tables && !options.staging) indexes_.require(target.table, std::move(columns));
  }
  for (const sql::TrackedTable* const table : operation.tables) ddl_.note_use(table->target.table);
  mirror::BulkOperation written = operation;
  std::erase_if(written.change.values, [&](const cdc::ColumnValue& value) {
    const Column* const column = writer_.table(target.table).find(value.column);
    return column == nullptr ? settings_.ignore_unknown_fields : column->generated;
  });
  if (written.change.values.empty() && !operation.change.values.empty()) return true;
  // The writer converts the assigned values.
  const sql::TrackedTable& selected = *operation.tables.back();
  for (cdc::BulkChange::Term& term : written.change.terms) {
    if (writer_.table(selected.target.table).has_text_column(term.column) && !sql::BytesAsText::convert(selected, term.column, term.value))
      return false;
  }
  MysqlBulkDialect dialect(sql_, writer_, written, quote_name(options.staging ? sql::staging_table(target) : target.table));
  if (dialect.selects_by_misfits()) return false;
  written.change.values = dialect.values_with_originals();
  const auto statement = sql::bulk_statement(written, dialect);
  if (statement) sql_.query(*statement);
  return statement.has_value();
}

}  // namespace sluice::mysql_sink
