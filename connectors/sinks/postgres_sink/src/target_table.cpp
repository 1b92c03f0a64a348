// SPDX-License-Identifier: Apache-2.0
#include "target_table.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <sluice/change/columns_header.hpp>

#include "column_types.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "connectors/lib/sql/creation_hints.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "enum_types.hpp"
#include "statement.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kColumnsMax = 1600;
// It outlasts `deadlock_timeout`, after which the server cancels an autovacuum that is in the way. The odd value is not a user's.
constexpr std::string_view kDdlLockTimeout = "2001ms";

constexpr const char* kTargetColumns = R"(
      SELECT attname, format_type(atttypid, atttypmod), typoutput::text, attgenerated <> '', attidentity = 'a',
        (WITH RECURSIVE base(type, modifier, depth) AS (
           SELECT atttypid, atttypmod, 0
           UNION ALL SELECT typbasetype, typtypmod, depth + 1 FROM base JOIN pg_type d ON d.oid = type AND d.typtype = 'd')
         SELECT format_type(type, modifier) FROM base ORDER BY depth DESC LIMIT 1),
        typinput::text LIKE '%citextin' OR (SELECT NOT collisdeterministic FROM pg_collation l WHERE l.oid = attcollation),
        col_description(attrelid, attnum), atttypid, atttypmod,
        (SELECT array_position((indkey::int2[])[0:indnkeyatts - 1], attnum) FROM pg_index
         WHERE indrelid = attrelid AND indimmediate AND (indisprimary OR indisreplident) ORDER BY indisreplident DESC LIMIT 1),
        NOT (attnotnull OR atthasdef OR typnotnull) AND typdefault IS NULL
          AND (SELECT relkind <> 'v' FROM pg_class WHERE oid = attrelid)
          AND has_column_privilege(attrelid, attnum, 'INSERT') AND has_column_privilege(attrelid, attnum, 'UPDATE')
          AND has_column_privilege(attrelid, attnum, 'SELECT')
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = to_regclass($1) AND attnum > 0)";

// Even a disabled rule for updates prevents ON CONFLICT.
std::string target_facts_query() {
  return fmt::format(R"(
      SELECT oid, relkind IN ('r', 'p') AND NOT row_security_active(oid) AND rules.are_off, relkind = 'r',
        EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND NOT indimmediate) OR rules.are_off AND rules.concern_updates
      FROM pg_class c, LATERAL (
        SELECT count(*) FILTER (WHERE ev_enabled::text IN {}) = 0 AS are_off, bool_or(ev_type = '2') AS concern_updates
        FROM pg_rewrite WHERE ev_class = c.oid) rules
      WHERE oid = to_regclass($1))",
                     kActiveStates);
}

std::string type_name_query(const std::string& native_type) {
  const bool built_in = !native_type.empty() && native_type.size() < 6 && native_type.find_first_not_of("0123456789") == std::string::npos;
  return fmt::format(
      "SELECT format_type(oid, $2) FROM pg_type WHERE typtype <> 'p' AND {} = $1 "
      "AND obj_description(CASE WHEN typelem = 0 THEN oid ELSE typelem END, 'pg_type') IS DISTINCT FROM $3",
      built_in ? "oid" : "format('%s.%I', typnamespace::regnamespace, typname)");
}

std::string change_lock_timeout(std::string_view from, std::string_view to) {
  return fmt::format("SELECT set_config('lock_timeout', '{}', true) WHERE current_setting('lock_timeout') = '{}'", to, from);
}

}  // namespace

bool is_short_name(std::string_view name) {
  return name.size() <= kIdentifierBytesMax;
}

std::string free_column_name(std::string_view field) {
  if (sql::is_system_column(field)) return sql::unreserved_name(field);
  return is_short_name(field) ? std::string(field) : sql::checksummed_name(field);
}

void check_fields(const std::vector<Field>& fields) {
  if (fields.size() > kColumnsMax) reject_record("the record has more than 1600 fields, PostgreSQL's column limit");
  std::set<std::string_view> seen;
  for (const Field& field : fields) {
    if (!seen.insert(field.name).second) reject_record(fmt::format("field {} appears twice", quote(field.name)));
  }
}

sql::PlanRules plan_rules(const SinkConfig& config) {
  // Kafka Connect's JDBC sinks change no column's type.
  return sql::plan_rules(config, {.may_retype = !config.follow_description, .follows_values = false, .copies_source_table = true},
                         sql::is_system_column);
}

TypeKind kind_of(std::string_view output_function) {
  if (output_function == "json_out" || output_function == "jsonb_out") return TypeKind::kJson;
  if (output_function == "date_out" || output_function.starts_with("timestamp")) return TypeKind::kTimestamp;
  if (output_function == "byteaout") return TypeKind::kBinary;
  return output_function == "array_out" ? TypeKind::kList : TypeKind::kOther;
}

void run_ddl(Connection& sql, const std::string& statement) {
  sql.query(fmt::format("{}; {}; {}", change_lock_timeout(kMirrorLockTimeout, kDdlLockTimeout), statement,
                        change_lock_timeout(kDdlLockTimeout, kMirrorLockTimeout)));
}

void enqueue_ddl(Connection& sql, const std::string& statement) {
  sql.enqueue(change_lock_timeout(kMirrorLockTimeout, kDdlLockTimeout));
  sql.enqueue(statement);
  sql.enqueue(change_lock_timeout(kDdlLockTimeout, kMirrorLockTimeout));
}

void expect_type(Connection& sql, const std::string& native_type, const std::string& native_modifier) {
  sql.expect(type_name_query(native_type), {native_type, native_modifier, kOwnEnumComment});
}

std::string checked_name(std::string_view name) {
  if (!is_identifier(name)) reject_record(fmt::format("{} is not a PostgreSQL name of 1 to 63 bytes", cdc::json_quote(name)));
  return quote(name);
}

// Type names come from the server, never from the record. A mirror's enum is left to find_enum, because its users must add labels.
std::string resolve_type(Connection& sql, const std::string& native_type, const std::string& native_modifier, const std::string& base_type,
                         const std::string& base_modifier) {
  const Rows known = sql.read(type_name_query(native_type), {native_type, native_modifier, kOwnEnumComment});
  if (!known.empty()) return known.text(0, 0);
  return base_type.empty() ? "text" : resolve_type(sql, base_type, base_modifier);
}

void refuse_source_table(std::string_view sql_name) {
  throw ConfigError("/connection", fmt::format("refusing to overwrite {}: it is a published table of the source database", sql_name),
                    "Point the sink at another database, or set `schema`. If this database is a copy of the source, drop its publication.");
}

TargetTable::TargetTable(Connection& sql, const SinkConfig& config, std::string_view schema, std::string_view name)
    : sql_(sql),
      config_(config),
      schema_(schema.empty() ? sql.read(kCurrentSchemaQuery).text(0, 0) : std::string(schema)),
      name_(name),
      sql_name_(checked_name(schema_) + '.' + checked_name(name)) {
  if (schema_.starts_with("pg_") || schema_ == "information_schema" || name == config.offsets_table || name == sql::kTablesTable ||
      name == sql::kHeldTable || name == sql::kSuspendedTable) {
    reject_record(fmt::format("records may not change the reserved table {}", sql_name_));
  }
  read_definition();
}

void TargetTable::load() {
  sql_.forget_reads(sql_name_);
  read_definition();
}

void TargetTable::expect(Connection& sql, const std::string& sql_name) {
  sql.expect(target_facts_query(), {sql_name});
  sql.expect(kTargetColumns, {sql_name});
}

void TargetTable::read_definition() {
  expect(sql_, sql_name_);
  const Rows table = sql_.read(target_facts_query(), {sql_name_});
  const Rows rows = sql_.read(kTargetColumns, {sql_name_});
  exists_ = !table.empty();
  primary_key_.clear();
  if (!exists_) return;
  own_rows_ = (table.flag(0, 2) ? "ONLY " : "") + sql_name_;
  supports_copy_ = table.flag(0, 1);
  refuses_on_conflict_ = table.flag(0, 3);
  std::map<std::uint64_t, std::string> key;
  for (int i = 0; i < rows.size(); ++i) {
    if (!rows.is_null(i, 10)) key[rows.number(i, 10)] = rows.text(i, 0);
  }
  for (const auto& [position, name] : key) primary_key_.push_back(name);
  by_name_.clear();
  optional_columns_.clear();
  columns_.clear();
  loose_columns_.clear();
  ++generation_;
  for (int i = 0; i < rows.size(); ++i) {
    if (rows.flag(i, 6)) loose_columns_.insert(rows.text(i, 0));
    // The comment outlasts an ALTER TYPE by the table's owner, whose choice stays.
    std::optional<Type> chosen = sql::type_in_comment(rows.view(i, 7));
    const oid::Modified actual{.type = static_cast<Oid>(rows.number(i, 8)), .modifier = std::stoll(rows.text(i, 9))};
    if (chosen && column_type_for(*chosen, /*has_database_text=*/false, config_.native_types) != actual) chosen.reset();
    columns_[rows.text(i, 0)] = {.name = rows.text(i, 0),
                                 .quoted = quote(rows.view(i, 0)),
                                 .type = rows.text(i, 1),
                                 .kind = kind_of(rows.view(i, 2)),
                                 .generated = rows.flag(i, 3),
                                 .identity_always = rows.flag(i, 4),
                                 .base_type = rows.text(i, 5),
                                 .is_key = std::ranges::count(primary_key_, rows.view(i, 0)) > 0,
                                 .chosen = chosen};
    if (rows.flag(i, 11)) optional_columns_.push_back(&columns_.at(rows.text(i, 0)));
  }
  for (const auto& [name, each] : columns_) by_name_.emplace(name, &each);
  for (auto& [name, each] : columns_) {
    set_limits(each);
    if (each.chosen && config_.fits_values()) each.storage = storage_for(*each.chosen);
    if (each.kind == TypeKind::kJson && config_.load.sends_text(name)) each.kind = TypeKind::kOther;
    each.originals = column(values::original_column(name));
    needs_fitting_ = needs_fitting_ || each.originals != nullptr || (each.chosen && config_.fits_values());
  }
}

bool TargetTable::is_native(const TableColumn& wanted) const {
  const Type* type = &wanted.type;
  while (type->kind == TypeKind::kList && !type->children.empty()) type = type->children.data();
  return config_.native_types && (type->kind == TypeKind::kBinary || !wanted.key);
}

const Column* TargetTable::column(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

const Column* TargetTable::column_in_any_case(std::string_view name) const {
  if (const Column* const exact = column(name)) return exact;
  const auto* const found = sql::find_ignoring_case(columns_, name, [](const auto& entry) -> std::string_view { return entry.first; });
  return found == nullptr ? nullptr : &found->second;
}

bool TargetTable::has_text_column(std::string_view name) const {
  const Column* const found = column(name);
  return found != nullptr && is_string_type(found->base_type);
}

void TargetTable::require_exists() const {
  if (exists_) return;
  throw ConnectorError("postgres.setup", fmt::format("table {} does not exist", sql_name_), {.hint = sql::missing_table_hint(config_)});
}

std::string TargetTable::choose_type(const TableColumn& wanted, bool has_database_text) {
  const Type& type = wanted.type;
  const auto [id, modifier] = column_type_for(type, has_database_text, is_native(wanted));
  const Type& element = is_native(wanted) && type.kind == TypeKind::kList ? type.children.at(0) : type;
  const bool has_comment = !has_database_text && id != oid::kText && sql::has_type_comment(element.kind, is_native(wanted));
  const std::string comment = has_comment ? sql::type_comment(type) : "";
  if (has_comment || column(wanted.name) != nullptr)
    comments_ += fmt::format("; COMMENT ON COLUMN {}.{} IS {}", sql_name_, checked_name(wanted.name), string_literal(comment));
  if (id == oid::kText || id == oid::kJsonb) return id == oid::kText ? "text" : "jsonb";
  return resolve_type(sql_, std::to_string(id), std::to_string(modifier));
}

void TargetTable::apply_definitions(const std::string& statement) {
  sql_.query(statement + std::exchange(comments_, {}));
  load();
}

std::string TargetTable::with_options(std::string_view name, std::string type, const sql::ColumnOptions& options) {
  if (const auto id = options.find(name, "postgres_type").as_int64()) type = resolve_type(sql_, std::to_string(*id), "-1");
  const JsonValue value = options.find(name, "default");
  if (!value.exists()) return type;
  std::string json;
  value.append_json(json);
  const Rows output = sql_.query("SELECT typoutput::text FROM pg_type WHERE oid = to_regtype($1)", {type});
  const Column added{.name = std::string(name), .quoted = quote(name), .kind = kind_of(output.view(0, 0)), .base_type = type};
  return fmt::format("{} DEFAULT {}", type, value_literal(json, added, config_));
}

std::string TargetTable::source_type(const rows::Column& source) {
  const mirror::TrackedColumn& native = *source.native;  // NOLINT(bugprone-unchecked-optional-access): the caller checks it
  const std::string type = resolve_type(sql_, native.type, native.modifier, native.base_type, native.base_modifier);
  return type == "text" && config_.native_types && native.base_modifier == cdc::kTextArrayModifier ? "text[]" : type;
}

std::string TargetTable::define(sql::PlannedColumn planned, const rows::Description& row) {
  TableColumn& wanted = planned.wanted;
  const rows::Column* const exact = row.find_exact(wanted.name);
  const bool is_mirror = config_.mode == Mode::kCdc;
  if (!is_mirror) wanted.name = free_column_name(wanted.name);
  if (wanted.name == config_.payload_column) wanted.type = {.kind = TypeKind::kJson};
  // Before edition 3, the column of a field that a description omits gets no comment, so the sink does not widen it.
  const bool is_omitted = row.is_declared && !plan_rules(config_).follows_values && row.declared_type(wanted.name) == nullptr;
  const std::string type = exact != nullptr ? source_type(*exact) : choose_type(wanted, is_mirror || row.is_from_database || is_omitted);
  return fmt::format("{} {}", checked_name(wanted.name), with_options(wanted.name, type, sql::ColumnOptions(row)));
}

void TargetTable::create(const sql::TablePlan& plan, const rows::Description& row) {
  std::string columns;
  std::string key;
  for (const sql::PlannedColumn& planned : plan.columns) append_item(columns, define(planned, row));
  for (const std::string& name : plan.key) append_item(key, checked_name(config_.mode == Mode::kCdc ? name : free_column_name(name)));
  if (!key.empty()) append_item(columns, fmt::format("PRIMARY KEY ({})", key));
  if (sql_.query("SELECT to_regnamespace($1)", {quote(schema_)}).is_null(0, 0)) sql_.query("CREATE SCHEMA IF NOT EXISTS " + quote(schema_));
  apply_definitions(fmt::format("CREATE TABLE IF NOT EXISTS {} ({})", sql_name_, columns));
}

bool TargetTable::alter(const sql::TablePlan& plan, const rows::Description& row) {
  std::string actions;
  bool retypes = false;
  for (const sql::PlannedColumn& planned : plan.columns) {
    const TableColumn& wanted = planned.wanted;
    const auto stored = [&](const Type& type) { return column_type_for(type, /*has_database_text=*/false, is_native(wanted)); };
    if (planned.present == nullptr) {
      append_item(actions, "ADD COLUMN IF NOT EXISTS " + define(planned, row));
    } else if (stored(wanted.type) == stored(planned.present->chosen.value_or(Type()))) {
      columns_.at(wanted.name).chosen = wanted.type;  // the column holds both types
    } else {
      const std::string type = choose_type(wanted, /*has_database_text=*/false);
      append_item(actions, fmt::format("ALTER {0} TYPE {1} USING {0}::text::{1}", quote(wanted.name), type));
      retypes = true;
    }
  }
  if (!actions.empty()) apply_definitions(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
  return retypes;
}

void TargetTable::require_columns(const RowChange& change, const rows::Description& row) const {
  for (const auto* fields : {&change.values, &change.match}) {
    for (const Field& field : *fields) {
      const bool is_essential = (fields == &change.match && !change.match_whole_row) || !field.value.exists();
      if (column(field.name) != nullptr || (config_.ignore_unknown_fields && !is_essential)) continue;
      const std::string text = fmt::format("table {} has no column {}", sql_name_, checked_name(field.name));
      const ErrorDetail detail{.hint = sql::missing_column_hint(config_, is_essential)};
      // After a schema change at the source, every following record would fail too.
      if (is_essential || row.has_native_types() || config_.mode == Mode::kCdc) throw ConnectorError("postgres.setup", text, detail);
      throw RecordError("postgres.record", text, detail);
    }
  }
}

bool TargetTable::has_columns(const RowChange& change) const {
  const auto missing = [this](const Field& field) { return column(field.name) == nullptr; };
  return exists_ && std::ranges::none_of(change.values, missing) && std::ranges::none_of(change.match, missing);
}

bool TargetTable::adapt(const RowChange& change, const rows::Description& row, bool may_widen) {
  if (!may_widen && has_columns(change)) return false;
  check_fields(change.values);
  // Workers that race to create a table would get a unique violation, which looks like a bad record.
  if (config_.create_tables) sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  comments_.clear();
  load();
  const sql::TablePlanner planner(plan_rules(config_));
  if (!exists_ && config_.may_create_table()) create(planner.plan(change, row, nullptr), row);
  require_exists();
  const bool retypes = alter(planner.plan(change, row, this, may_widen), row);
  require_columns(change, row);
  return retypes;
}

void TargetTable::adapt_like(const TargetTable& model, const RowChange& change) {
  std::string actions;
  for (const auto& [name, wanted] : model.columns_) {
    const auto used = [&](const std::vector<Field>& fields) { return std::ranges::count(fields, wanted.name, &Field::name) > 0; };
    if (const Column* const present = column(name); present != nullptr && present->type != wanted.type) {
      append_item(actions, fmt::format("ALTER {0} TYPE {1} USING {0}::text::{1}", wanted.quoted, wanted.type));
    }
    if (wanted.generated || column(name) != nullptr || !(used(change.values) || used(change.match))) continue;
    append_item(actions, fmt::format("ADD COLUMN IF NOT EXISTS {} {}", wanted.quoted, wanted.type));
  }
  if (actions.empty()) return;
  sql_.enqueue(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
  load();
}

void TargetTable::truncate(const RowChange& change, const rows::Description& row, std::string_view source_slot, bool atomic) {
  if (!exists_ && !row.has_native_types()) return;  // nothing to empty, and nothing to create the table from
  adapt(change, row);
  const Rows facts = sql_.read(R"(
      SELECT EXISTS (SELECT FROM pg_replication_slots, pg_control_system(), pg_publication_tables
                     WHERE system_identifier || '/' || slot_name = $2 AND database = current_database()
                       AND schemaname = $3 AND tablename = $4),
        EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid) OR relkind = 'v' OR NOT has_table_privilege(c.oid, 'TRUNCATE')
      FROM pg_class c WHERE oid = $1::text::regclass)",
                               {sql_name_, std::string(source_slot), schema_, name_});
  if (facts.flag(0, 0)) refuse_source_table(sql_name_);
  if (!config_.apply_truncates) return;
  enqueue_ddl(sql_, fmt::format("{} {}", atomic || facts.flag(0, 1) ? "DELETE FROM" : "TRUNCATE", own_rows_));
  if (config_.create_tables && primary_key_.empty() && row.has_native_types()) add_source_key(row);
}

bool TargetTable::has_unique_index(const std::string& name_literals) {
  const Rows found = sql_.query(fmt::format(R"(
      SELECT FROM pg_index, LATERAL (SELECT array_agg(attname::text) AS names FROM pg_attribute
                                     WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])) parts
      WHERE indrelid = $1::regclass AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
        AND names @> ARRAY[{0}] AND names <@ ARRAY[{0}])",
                                            name_literals),
                                {sql_name_});
  return !found.empty();
}

// A source table that gains a key is sent again, starting with a truncate.
void TargetTable::add_source_key(const rows::Description& row) {
  row.check_native_types();
  std::string actions;
  std::string key;
  std::string literals;
  for (const std::string& name : row.native_key) {
    const Column* const present = column_in_any_case(stored_name(name));
    append_item(literals, string_literal(present != nullptr ? present->name : name));
    if (present != nullptr && row.find_native(present->name) == nullptr) {
      append_item(key, present->quoted);
      continue;
    }
    append_item(actions, fmt::format("ADD COLUMN IF NOT EXISTS {} {}", checked_name(name), source_type(*row.find_native(name))));
    append_item(key, quote(name));
  }
  if (key.empty() || has_unique_index(literals)) return;
  append_item(actions, fmt::format("ADD PRIMARY KEY ({})", key));
  sql_.query(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
  load();
}

}  // namespace sluice::postgres
