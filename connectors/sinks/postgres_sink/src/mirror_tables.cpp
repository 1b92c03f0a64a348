// SPDX-License-Identifier: Apache-2.0
#include "mirror_tables.hpp"

#include <algorithm>
#include <array>
#include <memory>

#include <fmt/format.h>

#include <sluice/values/bytes.hpp>

#include "block_writer.hpp"
#include "bulk_writer.hpp"
#include "connectors/lib/pg_dump/hidden_tables.hpp"
#include "connectors/lib/postgres/expression_digest.hpp"
#include "connectors/lib/postgres/private_table.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/postgres/table_case.hpp"
#include "connectors/lib/sql/mirror/tracking.hpp"
#include "cures.hpp"
#include "enum_types.hpp"
#include "kept_types.hpp"
#include "schema_follower.hpp"
#include "sink_session.hpp"
#include "suspended_objects.hpp"

namespace sluice::postgres {
namespace {

std::string qualified(const TargetName& name) {
  return checked_name(stored_name(name.schema)) + '.' + checked_name(stored_name(name.table));
}

const std::string& table_state_query() {
  static const std::string kState = R"(
      SELECT c.oid,
        hashtextextended(concat(
          (SELECT string_agg(concat_ws(' ', attnum, attname, atttypid, atttypmod, attgenerated, attidentity), ',' ORDER BY attnum)
           FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
          (SELECT string_agg(indexrelid::text, ',' ORDER BY indexrelid) FROM pg_index WHERE indrelid = c.oid AND indisunique)), 0),
      )" + Suspender::fingerprint_sql() +
                                    " FROM pg_class c WHERE oid = to_regclass($1)";
  return kState;
}

std::string any_row_query(const std::string& own_rows) {
  return fmt::format("SELECT FROM {} LIMIT 1", own_rows);
}

void use_stored_names(RowChange& change) {
  change.schema = stored_name(change.schema);
  change.table = stored_name(change.table);
  for (auto* const fields : {&change.values, &change.match}) {
    for (Field& field : *fields) field.name = stored_column_name(field.name);
  }
}

// Earlier releases gave these tables the default privileges, and no comment.
void secure_earlier_tables(Connection& sql) {
  const Rows tables = sql.query(R"(
      SELECT oid::regclass, starts_with(relname, 'sluice_reload_') FROM pg_class
      WHERE relname ~ '^sluice_(tables|held|suspended|move|reload_[0-9a-f]{16})$' AND relkind = 'r' AND relacl IS NOT NULL
        AND pg_table_is_visible(oid) AND obj_description(oid, 'pg_class') IS NULL ORDER BY oid)");
  for (int i = 0; i < tables.size(); ++i)
    tables.flag(i, 1) ? make_private(sql, tables.text(i, 0)) : revoke_default_privileges(sql, tables.text(i, 0));
}

}  // namespace

MirrorTables::MirrorTables(sql::Session& session, Connection& sql, const SinkConfig& config, const Context& context, ChangeWriter& writer)
    : MirrorTarget(session, kDialect, config), sql_(sql), config_(config), context_(context), writer_(writer) {}

void MirrorTables::set_up(const std::string& settings) {
  const Rows facts = query(settings + session_setup(Workload::kMirror, PQserverVersion(sql_.get())) +
                           "SELECT coalesce(current_schema(), 'public'), system_identifier || '/' || current_database(), "
                           "current_setting('session_replication_role') = 'replica' FROM pg_control_system()");
  current_schema_ = facts.text(0, 0);
  origin_ = facts.text(0, 1);
  is_replica_ = facts.flag(0, 2);
  if (config_.fire_triggers) return;
  try {
    is_replica_ = query("SET session_replication_role = replica; SHOW session_replication_role").view(0, 0) == "replica";
  } catch (const SqlError& error) {
    if (error.sqlstate() != "42501") throw;
  }
}

void MirrorTables::expect_definition(const std::string& sql_name) {
  sql_.expect(table_state_query(), {sql_name});
  TargetTable::expect(sql_, sql_name);
  SchemaFollower::expect(sql_, sql_name);
}

void MirrorTables::expect_next_beginning() {
  if (beginning_.empty()) return;
  expect_definition(beginning_.front());
  sql_.expect(sql::SourceRow::list_statement());
  sql_.expect(kHasSuspendedTable);
  sql_.expect(pg_dump::kHasMoveRecords);
}

std::vector<sql::Session::Rows> MirrorTables::read_ahead(const std::vector<std::string>& statements,
                                                         const std::vector<sql::UpcomingTable>& tables) {
  writer_.run_ahead();
  sql_.forget_reads();
  const auto results = std::make_shared<std::vector<sql::Session::Rows>>();
  for (const std::string& statement : statements)
    sql_.enqueue(statement, {}, [results](const Rows& rows) { results->push_back(texts_of(rows)); });
  for (const sql::UpcomingTable& upcoming : tables) {
    const std::string_view schema = stored_name(upcoming.target.schema);
    const std::string_view name = stored_name(upcoming.target.table);
    if (!is_identifier(schema) || !is_identifier(name)) continue;
    const std::string sql_name = qualified(upcoming.target);
    sql_.expect(table_state_query(), {sql_name});
    if (!writer_.knows(schema, name)) TargetTable::expect(sql_, sql_name);
    if (upcoming.begins) expect_definition(beginning_.emplace_back(sql_name));
    if (upcoming.has_marker && !upcoming.begins) keys_.expect_build(sql_name);
  }
  expect_next_beginning();
  sql_.settle();
  return std::move(*results);
}

void MirrorTables::expect_inspections(const std::vector<TargetName>& targets) {
  for (const TargetName& target : targets) sql_.expect(table_state_query(), {qualified(target)});
}

Rows MirrorTables::query(const std::string& statement, const Connection::Parameters& parameters) {
  writer_.pause();
  return sql_.query(statement, parameters);
}

// The source checks a deferrable constraint after each statement at the earliest, and the sink applies one row at a time.
void MirrorTables::start_transaction() {
  if (config_.mode == Mode::kCdc && (!is_replica_ || suspender_.has_suspended())) {
    sql_.execute(SuspendedObjects::guard_sql(context_));
    if (!is_replica_) sql_.execute("SET CONSTRAINTS ALL DEFERRED");
  }
  empty_.reset();
  beginning_.clear();
  has_ddl_ = false;
  // The repeated attempt only has to find out which table is locked.
  is_impatient_ = false;
  if (std::exchange(lock_timed_out_, false)) shorten_lock_waits();
}

void MirrorTables::shorten_lock_waits() {
  query("SET LOCAL lock_timeout = '200ms'");
  is_impatient_ = true;
}

void MirrorTables::tidy() {
  writer_.drop_unused_locators();
  if (config_.mode == Mode::kCdc) suspender_.show();
}

void MirrorTables::before_write(const TargetName& target) {
  empty_.reset();
  if (written_ != target) written_ = target;
  if (suspender_.is_due(target)) suspend(target, /*empties=*/false);
}

void MirrorTables::suspend(const TargetName& target, bool empties) {
  before_ddl();
  suspender_.suspend(target, qualified(target), empties);
  writer_.forget();
}

void MirrorTables::resume_triggers() {
  SuspendedObjects objects(sql_, context_);
  if (objects.summary().empty()) return;
  if (const auto problems = objects.restore(); !problems.empty())
    throw ConnectorError("postgres.setup", problems.front().text, {.hint = problems.front().hint});
  for (const auto& [text, hint] : objects.validate()) context_.log(LogLevel::kWarn, fmt::format("{}. {}", text, hint));
}

TargetTable& MirrorTables::table(const TargetName& target) {
  return writer_.table(stored_name(target.schema), stored_name(target.table));
}

// PostgreSQL refuses to alter or truncate a table that has deferred checks pending.
void MirrorTables::before_ddl() {
  writer_.pause();
  has_ddl_ = true;
  if (is_replica_) return;
  sql_.execute("SET CONSTRAINTS ALL IMMEDIATE");
  sql_.execute("SET CONSTRAINTS ALL DEFERRED");
}

bool MirrorTables::prepare_tracking() {
  const Rows facts = query(
      "SELECT bool_and(to_regclass(t) IS NOT NULL), "
      "  bool_and(coalesce(has_table_privilege(to_regclass(t), p), has_schema_privilege(current_schema(), 'CREATE'))) "
      "FROM unnest(ARRAY[$1, $2]) t, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) p",
      {std::string(sql::kTablesTable), std::string(sql::kHeldTable)});
  if (!facts.flag(0, 1)) return false;
  secure_earlier_tables(sql_);
  if (config_.fire_triggers) resume_triggers();
  suspender_.show();
  if (facts.flag(0, 0)) return true;
  const auto create = [&](const std::string& name, std::string_view columns) {
    if (!query("SELECT to_regclass($1)", {name}).is_null(0, 0)) return;
    create_private_table(sql_, name, fmt::format("({})", columns), PrivateKind::kShared);
  };
  create(std::string(sql::kTablesTable), "connector text, target text, state jsonb NOT NULL, PRIMARY KEY (connector, target)");
  create(std::string(sql::kHeldTable),
         "connector text, queue text, seq bigint, records bytea NOT NULL, PRIMARY KEY (connector, queue, seq)");
  return true;
}

std::string MirrorTables::bytes_literal(std::string_view bytes) const {
  std::string out = "'\\x";
  values::append_hex(bytes, out);
  return out + '\'';
}

std::string MirrorTables::hex_of(std::string_view column) const {
  return fmt::format("encode({}, 'hex')", column);
}

bool MirrorTables::is_table_fault(const OutcomeError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  if (response == nullptr) {
    const Outcome& outcome = error.outcome();
    return outcome.scope == OutcomeScope::kRecord || outcome.code == "postgres.setup" || outcome.code == "mirror.renamed";
  }
  lock_timed_out_ = response->sqlstate() == "55P03" && !is_impatient_;
  // Connection, transaction state and rollback, resources, operator intervention and system errors concern every table. A configured limit
  // such as temp_file_limit does not.
  if (response->sqlstate() == "53400") return true;
  constexpr auto kServerClasses = std::to_array<std::string_view>({"08", "25", "28", "40", "53", "57", "58"});
  return std::ranges::none_of(kServerClasses, [&](std::string_view prefix) { return response->sqlstate().starts_with(prefix); });
}

std::string MirrorTables::cure(const OutcomeError& error) const {
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  if (response == nullptr) return "";
  return cure_for(*response, quote(written_.schema) + '.' + quote(written_.table), quote(PQuser(sql_.get())));
}

TargetName MirrorTables::target_of(std::string_view schema, std::string_view table) {
  const std::string_view chosen = !config_.schema.empty() ? config_.schema : schema.empty() ? current_schema_ : schema;
  TargetName whole{.schema = std::string(chosen), .table = std::string(table)};
  TargetName stored{.schema = std::string(stored_name(chosen)), .table = std::string(stored_name(table))};
  return stored == whole || is_tracked_in_full(whole) ? whole : stored;
}

// A source table with the name in lower case may have been created in this transaction, and is then not yet in the mirror's state.
TargetName MirrorTables::name_of(const mirror::SourceName& source) {
  TargetName target = MirrorTarget::name_of(source);
  if (!config_.folds_table_case(source.schema)) return target;
  auto known = matched_names_.find(source.table);
  if (known == matched_names_.end()) {
    const std::string name(source.table);
    const std::string lower = sql::lower_case(name);
    const bool may_match = lower != name && !matched_names_.contains(lower);
    if (may_match) writer_.finish();
    known = matched_names_.emplace(name, may_match ? match_table_case(sql_, target.schema, name) : name).first;
  }
  if (known->second != source.table) target.table = known->second;
  return target;
}

// Earlier releases held a table with a long name. It keeps that name in the mirror's state, so that new events follow the queued ones.
bool MirrorTables::is_tracked_in_full(const TargetName& target) {
  if (const auto known = long_names_.find(target); known != long_names_.end()) return known->second;
  const std::string state(sql::kTablesTable);
  const bool is_tracked = !query("SELECT to_regclass($1)", {state}).is_null(0, 0) &&
                          !query(fmt::format("SELECT FROM {} WHERE target = $1", state), {target.label()}).empty();
  return long_names_[target] = is_tracked;
}

sql::TargetState MirrorTables::inspect(const TargetName& target) {
  writer_.pause();
  const Rows rows = sql_.read(table_state_query(), {qualified(target)});
  sql::TargetState state;
  if (!rows.empty()) state = {.identity = rows.text(0, 0), .revision = rows.text(0, 1)};
  if (!config_.fire_triggers) suspender_.examine(target, qualified(target), rows.empty() ? "" : rows.view(0, 2));
  const std::string revision = state.identity + '/' + state.revision;
  if (const auto [known, added] = revisions_.emplace(target, revision); !added && std::exchange(known->second, revision) != revision) {
    writer_.forget();
  }
  return state;
}

// The sink runs no SQL that a record carries, so it does not add them.
std::vector<std::string> MirrorTables::missing_generated(const TargetName& target, std::vector<std::string> names) {
  std::erase_if(names, [&](const std::string& name) {
    const Column* const present = table(target).column_in_any_case(name);
    return present != nullptr && present->generated;
  });
  return names;
}

std::string MirrorTables::expression_version(const TargetName& target, const std::string& column) {
  const Column* const present = table(target).column_in_any_case(column);
  if (present == nullptr || !present->generated) return "";
  writer_.pause();
  return sql_
      .read(fmt::format("SELECT max({}) FROM pg_attrdef JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum "
                        "WHERE adrelid = to_regclass($1) AND attname = $2",
                        kExpressionDigest),
            {qualified(target), present->name})
      .text(0, 0);
}

bool MirrorTables::is_empty(const TargetName& target) {
  if (empty_ == target) return true;
  writer_.pause();
  return sql_.read_once(any_row_query(table(target).own_rows())).empty();
}

void MirrorTables::check_is_not_source(const TargetName& target, const cdc::TableInfo& info) {
  if (!is_origin(info)) return;
  // A one-time read has no publication, so a physical copy of its table is refused too.
  if (info.publication.empty() && query("SELECT to_regclass($1)::oid::text = $2", {qualified(target), info.id}).flag(0, 0)) {
    throw ConfigError("/connection", fmt::format("refusing to overwrite {}: it is the table that the source reads", qualified(target)),
                      "Point the sink at another database, or set `schema`. If this database is a copy of the source, drop the table.");
  }
  // The publication tells the source database from a physical copy of it. Writing any published table can feed the source its own output.
  const Rows published = query("SELECT FROM pg_publication_tables WHERE pubname = $1 AND schemaname = $2 AND tablename = $3",
                               {info.publication, target.schema, target.table});
  if (!published.empty()) refuse_source_table(qualified(target));
}

std::string MirrorTables::follow(const sql::SchemaChange& change) {
  const std::string sql_name = qualified(change.target);
  std::erase(beginning_, sql_name);
  writer_.pause();
  expect_definition(sql_name);
  static_cast<void>(table(change.target));  // rejects reserved names
  before_write(change.target);
  before_ddl();
  if (change.refills && !config_.fire_triggers) suspender_.adopt(sql_name);
  if (config_.fits_values()) {
    writer_.parallel().close();  // the server may have no further connection
    EnumTypes types(sql_, config_, context_);
    if (config_.keep_types) install_extensions(sql_, types, table(change.target), change);
    types.follow(change);
  }
  const bool had_key = !table(change.target).primary_key().empty();
  const bool is_new = sql_.read(table_state_query(), {sql_name}).empty();
  const std::string any_row = any_row_query("ONLY " + sql_name);
  const auto expect_reads = [&] {
    expect_definition(sql_name);
    if (change.refills && !had_key) sql_.expect(any_row);
  };
  std::string lost = SchemaFollower(sql_, config_, change, expect_reads).run();
  if (is_new) pg_dump::hide_new_table(sql_, context_, sql_name);
  writer_.forget();
  const bool has_key = !table(change.target).primary_key().empty();
  if (change.refills && !had_key && (has_key || is_new) && is_empty(change.target)) empty_ = change.target;
  sql_.forget_reads(any_row);
  has_new_key_ = has_key && empty_.has_value();
  return lost;
}

void MirrorTables::review_types(const TargetName& target, std::vector<mirror::LostType>& lost) {
  // Only citext resembles a collation of MySQL.
  if (lost.front().column->type.starts_with(cdc::kMysqlTypePrefix)) {
    std::erase_if(lost, [&](const mirror::LostType& each) {
      const Column* const column = table(target).column_in_any_case(each.column->name);
      return column == nullptr || column->base_type.ends_with("citext");
    });
    return;
  }
  writer_.pause();
  remove_kept_types(sql_, config_, qualified(target), lost);
}

void MirrorTables::rename(const TargetName& from, const TargetName& to) {
  before_ddl();
  TargetName now = from;
  if (from.schema != to.schema) {
    // The old name may be taken in the new schema, and the new name in the old schema.
    now.table = sql::staging_table(from) + "_moving";
    if (config_.fits_values()) EnumTypes(sql_, config_, context_).create_schema(to.schema);
    if (query("SELECT to_regnamespace($1)", {quote(to.schema)}).is_null(0, 0)) query("CREATE SCHEMA " + checked_name(to.schema));
    run_ddl(sql_, fmt::format("ALTER TABLE {} RENAME TO {}; ALTER TABLE {} SET SCHEMA {}", qualified(from), quote(now.table),
                              qualified(now), quote(to.schema)));
    now.schema = to.schema;
  }
  run_ddl(sql_, fmt::format("ALTER TABLE {} RENAME TO {}", qualified(now), checked_name(stored_name(to.table))));
  writer_.forget();
}

bool MirrorTables::has_more_rows(const TargetName& target, std::uint64_t count) {
  writer_.finish();
  // A large table can take longer than the timeout, and only a query with a timeout returns rows.
  sql_.query_without_timeout(
      fmt::format("SELECT set_config('sluice.has_more', EXISTS (SELECT FROM {} OFFSET {})::text, true)", qualified(target), count));
  return query("SELECT current_setting('sluice.has_more')::bool").flag(0, 0);
}

std::string MirrorTables::remove(const TargetName& target, const TargetName& /*successor*/) {
  before_ddl();
  const std::string name = qualified(target);
  // The server no longer knows a foreign key that the sink has suspended.
  if (has_suspended_table(sql_)) {
    const Rows children =
        query(fmt::format("SELECT relname FROM {} JOIN pg_class ON oid = relation WHERE parent = $1::regclass AND relation <> parent",
                          sql::kSuspendedTable),
              {name});
    if (!children.empty()) return fmt::format("a foreign key of table {} references it", children.view(0, 0));
  }
  query("SAVEPOINT sluice_remove");
  try {
    run_ddl(sql_, fmt::format("DROP TABLE {}; RELEASE sluice_remove", name));
  } catch (const SqlError& error) {
    // Another object depends on it, the user does not own it, or it is a view.
    if (error.sqlstate() != "2BP01" && error.sqlstate() != "42501" && error.sqlstate() != "42809") throw;
    sql_.query("ROLLBACK TO sluice_remove; RELEASE sluice_remove");
    return error.what();
  }
  writer_.forget();
  return "";
}

std::vector<std::string> MirrorTables::missing_derived(const TargetName& target, std::vector<std::string> names) {
  writer_.pause();
  std::erase_if(names, [&](const std::string& name) { return table(target).column(stored_column_name(name)) != nullptr; });
  return names;
}

std::string MirrorTables::staging_name(const TargetName& target) const {
  return qualified({.schema = current_schema_, .table = sql::staging_table(target)});
}

// The other columns are added when an event has them, so that columns which only the target has keep their defaults.
void MirrorTables::begin_staging(const sql::TrackedTable& tracked) {
  std::string key;
  for (const sql::TrackedColumn& column : tracked.columns) {
    if (column.key) append_item(key, checked_name(stored_column_name(column.target_name())));
  }
  drop_staging(tracked.target);
  const std::string staging = staging_name(tracked.target);
  create_private_table(sql_, staging,
                       fmt::format("AS SELECT {1} FROM {2} WITH NO DATA; ALTER TABLE {0} {3}", staging, key, qualified(tracked.target),
                                   key.empty() ? "REPLICA IDENTITY FULL" : fmt::format("ADD PRIMARY KEY ({})", key)));
}

void MirrorTables::finish_staging(const sql::TrackedTable& tracked) {
  before_write(tracked.target);
  writer_.finish();
  TargetTable& staged = writer_.table("", sql::staging_table(tracked.target));
  const TargetTable& live = table(tracked.target);
  staged.require_exists();
  staged.adapt_like(live, {});
  std::string names;
  std::string old_values;
  std::string new_values;
  std::string assignments;
  for (const auto& [name, column] : staged.columns()) {
    const Column* const target = live.column(name);
    if (target != nullptr && target->generated) continue;
    append_item(names, column.quoted);
    append_item(old_values, "t." + column.quoted);
    append_item(new_values, "s." + column.quoted);
    if (target == nullptr || !target->identity_always) append_item(assignments, fmt::format("{0} = s.{0}", column.quoted));
  }
  std::string same_key;
  for (const std::string& name : staged.primary_key()) append_item(same_key, fmt::format("t.{0} = s.{0}", quote(name)), " AND ");
  // Rows are compared as text, because some types have no equality and 1.0 must not match 1.00.
  const std::string same_values = fmt::format("ROW({})::text = ROW({})::text", old_values, new_values);
  const std::string& source = staged.sql_name();
  sql_.execute("ANALYZE " + source);
  const auto is_staged = [&](const auto& entry) { return entry.second.generated || staged.column(entry.first) != nullptr; };
  const bool has_own_columns = !std::ranges::all_of(live.columns(), is_staged);
  if (same_key.empty() && has_own_columns) {
    // Rows that the source has as often as the target stay, with the values of the target's own columns.
    sql_.execute(
        fmt::format("DELETE FROM {0} t USING (SELECT v FROM (SELECT ROW({2})::text v, 1 n FROM {0} t UNION ALL SELECT ROW({3})::text, -1 "
                    "FROM {1} s) u GROUP BY v HAVING sum(n) <> 0) changed WHERE changed.v = ROW({2})::text",
                    live.own_rows(), source, old_values, new_values));
    same_key = same_values;
  } else if (same_key.empty()) {
    sql_.execute("DELETE FROM " + live.own_rows());
  } else {
    // Replacing a changed row avoids conflicts in other unique indexes, but would fire ON DELETE actions and reset the target's own
    // columns.
    const bool replaces = is_replica_ && !has_own_columns;
    sql_.execute(fmt::format("DELETE FROM {} t WHERE NOT EXISTS (SELECT FROM {} s WHERE {} AND {})", live.own_rows(), source, same_key,
                             replaces ? same_values : "true"));
    if (!replaces && !assignments.empty()) {
      sql_.execute(
          fmt::format("UPDATE {} t SET {} FROM {} s WHERE {} AND NOT {}", live.own_rows(), assignments, source, same_key, same_values));
    }
  }
  if (!names.empty()) {
    sql_.execute(fmt::format("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM {} s WHERE NOT EXISTS (SELECT FROM {} t WHERE {})",
                             live.sql_name(), names, new_values, source, live.own_rows(), same_key.empty() ? "false" : same_key));
  }
  enqueue_staging_drop(tracked.target);
  expect_inspections({tracked.target});
  expect_next_beginning();
  sql_.settle();
}

void MirrorTables::enqueue_staging_drop(const TargetName& target) {
  writer_.forget();
  sql_.forget_reads();
  sql_.enqueue("DROP TABLE IF EXISTS " + staging_name(target));
}

void MirrorTables::drop_staging(const TargetName& target) {
  enqueue_staging_drop(target);
  sql_.settle();
}

std::string MirrorTables::prepare_staged_write(const TargetName& target, WriteOptions options) {
  if (!options.staging) return "";
  std::string staging = sql::staging_table(target);
  if (writer_.knows("", staging)) return staging;
  writer_.pause();
  sql_.expect(kCurrentSchemaQuery);
  TargetTable::expect(sql_, staging_name(target));
  return staging;
}

void MirrorTables::write(const TargetName& target, RowChange& change, WriteOptions options) {
  // TRUNCATE would create and sync the table's files again.
  const bool is_needless = change.operation == ChangeOperation::kTruncate && empty_ == target && !options.staging && !config_.fire_triggers;
  before_write(target);
  if (is_needless) return;
  const rows::Description* row = &describer_.describe(change);
  if (change.operation == ChangeOperation::kTruncate) {
    const bool may_suspend = !options.staging && !is_replica_ && !config_.fire_triggers && config_.apply_truncates;
    if (may_suspend && suspender_.has_active_objects(target) && table(target).exists() && !is_empty(target))
      suspend(target, /*empties=*/true);
    if (!options.atomic) before_ddl();
    row = &describer_.rename_last(is_system_column, sql::unreserved_name);
  }
  use_stored_names(change);
  const std::string staging = prepare_staged_write(target, options);
  writer_.write(
      change, *row,
      {.optimistic = options.optimistic, .staging = staging, .atomic = options.atomic, .in_sets = options.optimistic, .locates = true});
}

bool MirrorTables::write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) {
  before_write(target);
  use_stored_names(first);
  const std::string staging = prepare_staged_write(target, options);
  writer_.send_sets();
  ParallelCopy& parallel = writer_.parallel();
  // Only a new COPY can be spread.
  if (options.may_repeat && parallel.count(qualified(target), rows.block.bytes().size())) writer_.pause();
  if (options.may_repeat && parallel.is_large(qualified(target)) && !has_ddl_) parallel.allow(qualified(target));
  const bool is_whole =
      BlockWriter(writer_, config_, describer_.describe(first), {.change = {.optimistic = options.optimistic, .staging = staging}})
          .write(first, rows);
  parallel.forbid();
  return is_whole;
}

bool MirrorTables::defer_key(const sql::TrackedTable& tracked) {
  before_ddl();
  const std::string sql_name = qualified(tracked.target);
  if (!keys_.drop(sql_name, [&] { expect_definition(sql_name); })) return false;
  writer_.forget();
  return true;
}

void MirrorTables::restore_key(const sql::TrackedTable& tracked, bool discards_rows) {
  written_ = tracked.target;
  before_ddl();
  if (!context_.is_one_off()) writer_.parallel().close();
  keys_.build(qualified(tracked.target), tracked, discards_rows);
  writer_.forget();
  expect_next_beginning();
}

bool MirrorTables::write_bulk(const sql::BulkOperation& operation, WriteOptions options) {
  const TargetName& target = operation.tables.at(0)->target;
  before_write(target);
  return BulkWriter(sql_, config_, writer_, operation, options.staging ? sql::staging_table(target) : "").run([this] { before_ddl(); });
}

}  // namespace sluice::postgres
