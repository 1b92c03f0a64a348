// SPDX-License-Identifier: Apache-2.0
#include "target_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <sluice/change/columns_header.hpp>
#include <sluice/values/numbers.hpp>

#include "column_types.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "connectors/lib/sql/key_order.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "enum_types.hpp"
#include "statement.hpp"

namespace sluice::postgres {
namespace {

std::string_view inferred_type(JsonValue value) {
  switch (value.kind()) {
    case JsonKind::kBool:
      return "boolean";
    case JsonKind::kNumber:
      return "numeric";
    case JsonKind::kArray:
    case JsonKind::kObject:
      return "jsonb";
    default:
      return "text";
  }
}

// The server would drop the time.
bool is_date_with_time(const Type& type, JsonValue value) {
  return type.kind == TypeKind::kDate && value.text().find(':') != std::string_view::npos;
}

// The server rejects the remaining values of another kind.
bool would_be_converted(TypeKind column, JsonValue value) {
  if (value.kind() != JsonKind::kString && (value.kind() != JsonKind::kNumber || column != TypeKind::kBool)) return false;
  constexpr std::string_view kSpace = " \t\n\r\f\v";
  const std::string_view text = value.text();
  const std::size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return false;
  const std::string word = sql::lower_case(text.substr(first, text.find_last_not_of(kSpace) + 1 - first));
  if (column == TypeKind::kBool) {
    constexpr auto kWords = std::to_array<std::string_view>({"true", "false", "yes", "no", "on", "off", "1", "0"});
    return text != "true" && text != "false" &&
           std::ranges::any_of(kWords, [&](std::string_view whole) { return whole.starts_with(word); });
  }
  if (column != TypeKind::kDecimal ||
      !values::split_number(std::string_view(word).substr(word.starts_with('+') ? 1 : 0), values::NumberSyntax::kSql))
    return false;
  const std::string_view digits = text.substr(text.starts_with('-') ? 1 : 0);
  const bool has_leading_zero = digits.size() > 1 && digits[0] == '0' && digits[1] != '.';
  return has_leading_zero || digits.starts_with('.') || digits.ends_with('.') ||
         digits.find_first_not_of("0123456789.") != std::string_view::npos;
}

// The described key, or else the one that the source's table has.
std::vector<std::string> source_key(const std::vector<ColumnDescription>& source_columns, std::vector<std::string> key) {
  if (!key.empty()) return key;
  for (const ColumnDescription& column : sql::ordered_key(source_columns)) key.push_back(column.name);
  return key;
}

}  // namespace

TypeKind kind_of(std::string_view output_function) {
  if (output_function == "json_out" || output_function == "jsonb_out") return TypeKind::kJson;
  if (output_function == "date_out" || output_function.starts_with("timestamp")) return TypeKind::kTimestamp;
  if (output_function == "byteaout") return TypeKind::kBinary;
  return output_function == "array_out" ? TypeKind::kList : TypeKind::kOther;
}

// Two seconds outlast `deadlock_timeout`, after which the server cancels an autovacuum that is in the way.
void run_ddl(Connection& sql, const std::string& statement) {
  const bool shortens = sql.query("SHOW lock_timeout").view(0, 0) == kMirrorLockTimeout;
  if (shortens) sql.query("SET LOCAL lock_timeout = '2s'");
  sql.query(statement);
  if (shortens) sql.query(fmt::format("SET LOCAL lock_timeout = '{}'", kMirrorLockTimeout));
}

std::string checked_name(std::string_view name) {
  if (!is_identifier(name)) reject_record(fmt::format("{} is not a PostgreSQL name of 1 to 63 bytes", cdc::json_quote(name)));
  return quote(name);
}

// Type names come from the server, never from the record. A mirror's enum is left to find_enum, because its users must add labels.
std::string resolve_type(Connection& sql, const std::string& native_type, const std::string& native_modifier, const std::string& base_type,
                         const std::string& base_modifier) {
  const bool built_in = !native_type.empty() && native_type.size() < 6 && native_type.find_first_not_of("0123456789") == std::string::npos;
  const Rows known =
      sql.query(fmt::format("SELECT format_type(oid, $2) FROM pg_type WHERE typtype <> 'p' AND {} = $1 "
                            "AND obj_description(CASE WHEN typelem = 0 THEN oid ELSE typelem END, 'pg_type') IS DISTINCT FROM $3",
                            built_in ? "oid" : "format('%s.%I', typnamespace::regnamespace, typname)"),
                {native_type, native_modifier, kOwnEnumComment});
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
      schema_(schema.empty() ? sql.query("SELECT coalesce(current_schema(), 'public')").text(0, 0) : std::string(schema)),
      name_(name),
      sql_name_(checked_name(schema_) + '.' + checked_name(name)) {
  if (schema_.starts_with("pg_") || schema_ == "information_schema" || name == config.offsets_table || name == sql::kTablesTable ||
      name == sql::kHeldTable || name == sql::kSuspendedTable) {
    reject_record(fmt::format("records may not change the reserved table {}", sql_name_));
  }
  load();
}

void TargetTable::load() {
  // Even a disabled rule for updates prevents ON CONFLICT.
  const Rows table = sql_.query(fmt::format(R"(
      SELECT oid, relkind IN ('r', 'p') AND NOT row_security_active(oid) AND rules.are_off, relkind = 'r',
        EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND NOT indimmediate) OR rules.are_off AND rules.concern_updates
      FROM pg_class c, LATERAL (
        SELECT count(*) FILTER (WHERE ev_enabled::text IN {}) = 0 AS are_off, bool_or(ev_type = '2') AS concern_updates
        FROM pg_rewrite WHERE ev_class = c.oid) rules
      WHERE oid = to_regclass($1))",
                                            kActiveStates),
                                {sql_name_});
  exists_ = !table.empty();
  primary_key_.clear();
  if (!exists_) return;
  own_rows_ = (table.flag(0, 2) ? "ONLY " : "") + sql_name_;
  supports_copy_ = table.flag(0, 1);
  refuses_on_conflict_ = table.flag(0, 3);
  primary_key_ = key_columns(sql_, static_cast<Oid>(table.number(0, 0)));
  const Rows rows = sql_.query(R"(
      SELECT attname, format_type(atttypid, atttypmod), typoutput::text, attgenerated <> '', attidentity = 'a',
        (WITH RECURSIVE base(type, modifier, depth) AS (
           SELECT atttypid, atttypmod, 0
           UNION ALL SELECT typbasetype, typtypmod, depth + 1 FROM base JOIN pg_type d ON d.oid = type AND d.typtype = 'd')
         SELECT format_type(type, modifier) FROM base ORDER BY depth DESC LIMIT 1),
        typinput::text LIKE '%citextin' OR (SELECT NOT collisdeterministic FROM pg_collation l WHERE l.oid = attcollation),
        col_description(attrelid, attnum), atttypid, atttypmod
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1 AND attnum > 0)",
                               {table.text(0, 0)});
  columns_.clear();
  loose_columns_.clear();
  fitted_description_.clear();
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
                                 .chosen = chosen,
                                 .storage = chosen ? storage_for(*chosen) : values::Storage()};
  }
  for (auto& [name, each] : columns_) {
    if (each.kind == TypeKind::kJson && config_.load.sends_text(name)) each.kind = TypeKind::kOther;
    each.originals = column(values::original_column(name));
    needs_fitting_ = needs_fitting_ || each.originals != nullptr || (each.chosen && config_.fits_values());
  }
}

bool TargetTable::is_native(std::string_view name, const Type& type) const {
  if (type.kind == TypeKind::kList && !type.children.empty()) return is_native(name, type.children[0]);
  return config_.native_types && (type.kind == TypeKind::kBinary || std::ranges::count(primary_key_, name) == 0);
}

mirror::FoundTable TargetTable::found() const {
  mirror::FoundTable table;
  for (const auto& [name, each] : columns_)
    table.columns.push_back({.name = name, .type = each.chosen.value_or(Type()), .key = each.is_key, .is_fixed = !each.chosen});
  return table;
}

const Column* TargetTable::column(std::string_view name) const {
  const auto found = columns_.find(name);
  return found == columns_.end() ? nullptr : &found->second;
}

const Column* TargetTable::column_in_any_case(std::string_view name) const {
  if (const Column* const exact = column(name)) return exact;
  const auto* const found = sql::find_ignoring_case(columns_, name, [](const auto& entry) -> std::string_view { return entry.first; });
  return found == nullptr ? nullptr : &found->second;
}

void TargetTable::require_exists() const {
  if (exists_) return;
  throw ConnectorError(
      "postgres.setup", fmt::format("table {} does not exist", sql_name_),
      {.hint = config_.create_tables ? "Create it, or remove `create_scope`." : "Create it, or set `create_tables = true`."});
}

std::string TargetTable::choose_type(std::string_view name, const Type& type, bool has_database_text) {
  const auto [id, modifier] = column_type_for(type, has_database_text, is_native(name, type));
  const Type& element = is_native(name, type) && type.kind == TypeKind::kList ? type.children.at(0) : type;
  const bool has_comment = !has_database_text && id != oid::kText && sql::has_type_comment(element.kind, is_native(name, type));
  const std::string comment = has_comment ? sql::type_comment(type) : "";
  if (has_comment || column(name) != nullptr)
    comments_ += fmt::format("; COMMENT ON COLUMN {}.{} IS {}", sql_name_, checked_name(name), string_literal(comment));
  return resolve_type(sql_, std::to_string(id), std::to_string(modifier));
}

void TargetTable::apply_definitions(const std::string& statement) {
  sql_.query(statement + std::exchange(comments_, {}));
  load();
}

std::vector<TableColumn> TargetTable::wider_columns(const TableSchema& described) const {
  std::vector<mirror::PlanColumn> wanted;
  wanted.reserve(described.columns.size());
  for (const TableColumn& each : described.columns) wanted.push_back({.name = each.name, .type = each.type});
  const mirror::FoundTable table = found();
  std::vector<TableColumn> wider;
  for (const mirror::ColumnStep& step : mirror::plan({}, wanted, table, sql::load_policy(config_, &described)).steps) {
    const auto stored = [&](const Type& type) { return column_type_for(type, /*has_database_text=*/false, is_native(step.name, type)); };
    if (step.kind == mirror::ColumnStep::Kind::kRetype && stored(step.type) != stored(step.found->type))
      wider.push_back({.name = step.name, .type = step.type});
  }
  return wider;
}

TableSchema TargetTable::converted_fields(const RowChange& change) const {
  TableSchema table;
  for (const Field& field : change.values) {
    const Column* const target = column(field.name);
    if (target != nullptr && target->chosen && would_be_converted(target->chosen->kind, field.value))
      table.columns.push_back({.name = std::string(field.name), .type = {.kind = TypeKind::kString}});
  }
  return table;
}

void TargetTable::widen(const TableSchema& described) {
  sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  load();
  std::string actions;
  for (const TableColumn& column : wider_columns(described)) {
    const std::string type = choose_type(column.name, column.type, /*has_database_text=*/false);
    append_item(actions, fmt::format("ALTER {0} TYPE {1} USING {0}::text::{1}", quote(column.name), type));
  }
  if (!actions.empty()) apply_definitions(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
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

std::string TargetTable::define(const Field& field, const std::vector<ColumnDescription>& source_columns, const TableSchema* described,
                                const sql::ColumnOptions* options) {
  std::string type(field.name == config_.payload_column ? "jsonb" : inferred_type(field.value));
  const auto source = std::ranges::find(source_columns, field.name, &ColumnDescription::name);
  const TableColumn* const column = described != nullptr ? described->find(field.name) : nullptr;
  if (source != source_columns.end() && (described == nullptr || (column != nullptr && column->type == type_of(*source)))) {
    type = resolve_type(sql_, source->native_type, source->native_modifier, source->base_type, source->base_modifier);
    if (type == "text" && config_.native_types && source->base_modifier == cdc::kTextArrayModifier) type = "text[]";
  } else if (column != nullptr && column->type.kind != TypeKind::kUnknown &&
             ((is_native(field.name, column->type) && !described->has_database_text) || !is_date_with_time(column->type, field.value))) {
    type = choose_type(field.name, column->type, described->has_database_text);
  } else if (described == nullptr && config_.mode != Mode::kCdc && source_columns.empty() && (type == "boolean" || type == "numeric")) {
    type = choose_type(field.name, {.kind = type == "boolean" ? TypeKind::kBool : TypeKind::kDecimal}, /*has_database_text=*/false);
  }
  return fmt::format("{} {}", checked_name(field.name), options != nullptr ? with_options(field.name, type, *options) : type);
}

void TargetTable::create(const RowChange& change, const std::vector<ColumnDescription>& source_columns, const TableSchema* described,
                         bool may_lack_key, const sql::ColumnOptions& options) {
  std::string columns;
  std::string key;
  for (const std::string& name : config_.key_columns) append_item(key, quote(name));
  const bool derive_key = key.empty() && (config_.mode != Mode::kInsert || config_.follow_description);
  if (described != nullptr) {
    std::vector<std::string> names = config_.key_columns;
    if (derive_key) names = source_key(source_columns, sql::described_key(config_, *described));
    primary_key_ = names;
    for (const std::string& name : names) {
      if (derive_key) append_item(key, checked_name(name));
      if (std::ranges::count(change.values, name, &Field::name) > 0) continue;
      const auto in_key = std::ranges::find(change.match, name, &Field::name);
      append_item(columns, define(in_key != change.match.end() ? *in_key : Field{.name = name}, source_columns, described));
    }
    for (const Field& field : change.values) append_item(columns, define(field, source_columns, described, &options));
  } else if (!change.source_columns.empty() && !change.is_debezium) {
    for (const ColumnDescription& source : source_columns) append_item(columns, define({.name = source.name}, source_columns));
    for (const ColumnDescription& source : sql::ordered_key(source_columns)) {
      if (derive_key) append_item(key, quote(source.name));
    }
  } else {
    // The columns of a Debezium event are those from before the transforms, so they give only the types.
    for (const Field& field : change.match) {
      if (std::ranges::count(change.values, field.name, &Field::name) == 0 && (change.values.empty() || !change.match_whole_row))
        append_item(columns, define(field, source_columns));
    }
    for (const Field& field : change.values) append_item(columns, define(field, source_columns));
    for (const Field& field : change.match) {
      if (derive_key && !change.match_whole_row) append_item(key, checked_name(field.name));
    }
  }
  if (key.empty() && config_.mode == Mode::kUpsert && !may_lack_key)
    throw ConfigError("/key_columns", "creating a table for upserts needs `key_columns`");
  if (!key.empty()) append_item(columns, fmt::format("PRIMARY KEY ({})", key));
  if (sql_.query("SELECT to_regnamespace($1)", {quote(schema_)}).is_null(0, 0)) sql_.query("CREATE SCHEMA IF NOT EXISTS " + quote(schema_));
  apply_definitions(fmt::format("CREATE TABLE IF NOT EXISTS {} ({})", sql_name_, columns));
}

void TargetTable::adapt(const RowChange& change, const TableSchema* described, bool may_lack_key, std::string_view column_options) {
  const auto source_columns = describe_columns(change.source_columns);
  const auto missing = [this](const Field& field) { return column(field.name) == nullptr; };
  if (exists_ && std::ranges::none_of(change.values, missing) && std::ranges::none_of(change.match, missing)) return;
  // Workers that race to create a table would get a unique violation, which looks like a bad record.
  if (config_.create_tables) sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  load();
  const sql::ColumnOptions options(column_options, described);
  if (!exists_ && config_.may_create_table()) create(change, source_columns, described, may_lack_key, options);
  require_exists();
  std::vector<mirror::PlanColumn> wanted;
  std::vector<const Field*> sources;
  for (const auto* fields : {&change.values, &change.match}) {
    for (const Field& field : *fields) {
      const bool essential = (fields == &change.match && !change.match_whole_row) || !field.value.exists();
      if (config_.ignore_unknown_fields && !essential) continue;
      wanted.push_back({.name = std::string(field.name), .key = essential});
      sources.push_back(&field);
    }
  }
  const mirror::FoundTable table = found();
  std::string actions;
  for (const mirror::ColumnStep& step : mirror::plan({}, wanted, table, {.may_add = config_.may_add_column(), .may_retype = false}).steps) {
    if (step.is_refused) {
      const std::string text = fmt::format("table {} has no column {}", sql_name_, checked_name(step.name));
      const ErrorDetail detail{.hint = config_.create_tables ? "Add the column, or remove `create_scope`."
                                                             : "Add the column, or set `create_tables` or `ignore_unknown_fields`."};
      // After a schema change at the source, every following record would fail too.
      if (step.wanted->key || !change.source_columns.empty() || config_.mode == Mode::kCdc)
        throw ConnectorError("postgres.setup", text, detail);
      throw RecordError("postgres.record", text, detail);
    }
    const Field& field = *sources.at(static_cast<std::size_t>(step.wanted - wanted.data()));
    append_item(actions, "ADD COLUMN IF NOT EXISTS " + define(field, source_columns, described, &options));
  }
  if (!actions.empty()) apply_definitions(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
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
  sql_.query(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
  load();
}

void TargetTable::truncate(const RowChange& change, std::string_view source_slot, bool atomic) {
  if (!exists_ && change.source_columns.empty()) return;  // nothing to empty, and nothing to create the table from
  adapt(change);
  const Rows facts = sql_.query(R"(
      SELECT EXISTS (SELECT FROM pg_replication_slots, pg_control_system(), pg_publication_tables
                     WHERE system_identifier || '/' || slot_name = $2 AND database = current_database()
                       AND schemaname = $3 AND tablename = $4),
        EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid) OR relkind = 'v' OR NOT has_table_privilege(c.oid, 'TRUNCATE')
      FROM pg_class c WHERE oid = $1::regclass)",
                                {sql_name_, std::string(source_slot), schema_, name_});
  if (facts.flag(0, 0)) refuse_source_table(sql_name_);
  if (!config_.apply_truncates) return;
  run_ddl(sql_, fmt::format("{} {}", atomic || facts.flag(0, 1) ? "DELETE FROM" : "TRUNCATE", own_rows_));
  if (config_.create_tables && primary_key_.empty() && !change.source_columns.empty()) add_source_key(change);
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
void TargetTable::add_source_key(const RowChange& change) {
  const auto source_columns = describe_columns(change.source_columns);
  std::string actions;
  std::string key;
  std::string literals;
  for (const ColumnDescription& source : sql::ordered_key(source_columns)) {
    const Column* const present = column_in_any_case(stored_name(source.name));
    append_item(literals, string_literal(present != nullptr ? present->name : source.name));
    if (present != nullptr && std::ranges::count(source_columns, present->name, &ColumnDescription::name) == 0) {
      append_item(key, present->quoted);
      continue;
    }
    append_item(actions, "ADD COLUMN IF NOT EXISTS " + define({.name = source.name}, source_columns));
    append_item(key, quote(source.name));
  }
  if (key.empty() || has_unique_index(literals)) return;
  append_item(actions, fmt::format("ADD PRIMARY KEY ({})", key));
  sql_.query(fmt::format("ALTER TABLE {} {}", sql_name_, actions));
  load();
}

}  // namespace sluice::postgres
