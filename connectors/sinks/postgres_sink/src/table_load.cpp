// SPDX-License-Identifier: Apache-2.0
#include "table_load.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/change/fingerprint.hpp>

#include "column_types.hpp"
#include "connectors/lib/postgres/private_table.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "sink_session.hpp"

namespace sluice::postgres {
namespace {

using sql::LoadedTable, sql::LoadMode, sql::LoadState;

constexpr const char* kLoadedColumns = R"(
    SELECT attname, format_type(atttypid, atttypmod), attnotnull AND NOT atthasdef AND attidentity = '', attgenerated <> '',
      col_description(attrelid, attnum), base.type, base.modifier, typoutput::text = 'array_out', atthasdef
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid, LATERAL (
      WITH RECURSIVE chain(type, modifier, depth) AS (
        SELECT atttypid, atttypmod, 0
        UNION ALL SELECT d.typbasetype, d.typtypmod, depth + 1 FROM chain JOIN pg_type d ON d.oid = type AND d.typtype = 'd')
      SELECT * FROM chain ORDER BY depth DESC LIMIT 1) base
    WHERE attrelid = to_regclass($1) AND attnum > 0 ORDER BY attnum)";

// A sequence is named as text, so that the staging table does not depend on the target.
constexpr const char* kStagedAttributes = R"(
    SELECT concat(' COLLATE ' || nullif(attcollation, 0)::regcollation::text, ' DEFAULT (' ||
        CASE WHEN attidentity <> '' OR expression = format('nextval(%L::regclass)', sequence::regclass)
        THEN format('nextval(%L::text)', sequence) ELSE expression END || ')'),
      concat(CASE WHEN attnotnull THEN ' NOT NULL' END,
        (SELECT string_agg(format(' CONSTRAINT %I CHECK (%s)', conname, pg_get_expr(conbin, conrelid)), '') FROM pg_constraint
         WHERE conrelid = attrelid AND contype = 'c' AND conkey = ARRAY[attnum]))
    FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum, pg_get_expr(adbin, adrelid) expression,
      pg_get_serial_sequence(attrelid::regclass::text, $2::text) sequence
    WHERE attrelid = $1::regclass AND attname = $2::text)";

// Whether the user may use the ledger, which is null if it is missing, and whether the user may create it, which is null without its
// schema. The caller adds a third column.
constexpr const char* kLedgerPrivileges = R"(
    SELECT has_table_privilege(t, 'SELECT') AND has_table_privilege(t, 'INSERT') AND has_table_privilege(t, 'DELETE'),
      has_schema_privilege(to_regnamespace($2), 'CREATE'), {}
    FROM to_regclass($1) t)";

// As one document, such a list could not tell JSON's null from a missing item.
bool is_list_of_json(const Type& type) {
  return type.kind == TypeKind::kList && type.children.at(0).kind == TypeKind::kJson;
}

}  // namespace

TableLoad::TableLoad(Connection& sql, const sql::LoadSettings& load, const std::string& schema, const std::string& table,
                     std::string_view connector, bool is_native)
    : ServerLoad(load, table, connector, '"'), sql_(sql), is_native_(is_native), schema_(schema.empty() ? sql.first_schema() : schema) {
  if (schema_.starts_with("pg_") || schema_ == "information_schema") sql::refuse_load(fmt::format("the schema {} is reserved", schema_));
}

std::unique_ptr<sql::LoadSteps> TableLoad::sibling(const sql::SiblingLoad& other) {
  return std::make_unique<TableLoad>(sql_, other.load, other.schema.value_or(schema_), other.table, other.connector, is_native_);
}

bool TableLoad::is_passing_fault(const SqlError& error) {
  constexpr auto kPrefixes = std::to_array<std::string_view>({"08", "40", "53", "55P03", "57"});
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return error.sqlstate().starts_with(prefix); });
}

bool TableLoad::holds(const std::string& table, std::string_view condition) {
  return !sql_.query(fmt::format("SELECT FROM pg_class c WHERE oid = to_regclass($1) AND ({})", condition), {qualified(table)}).empty();
}

std::string TableLoad::own_rows(const std::string& table) {
  return (holds(table, "relkind = 'r'") ? "ONLY " : "") + qualified(table);
}

std::vector<std::string> TableLoad::table_names() {
  const Rows rows = sql_.query("SELECT relname FROM pg_class WHERE relnamespace = to_regnamespace($1) AND relkind IN ('r', 'p', 'v', 'f')",
                               {quote(schema_)});
  std::vector<std::string> names;
  names.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) names.push_back(rows.text(i, 0));
  return names;
}

LoadedTable TableLoad::read(const std::string& table) {
  return read(table, /*with_key=*/true);
}

LoadedTable TableLoad::read(const std::string& table, bool with_key) {
  const auto columns = sql_.later(kLoadedColumns, {qualified(table)});
  const Rows found =
      sql_.query("SELECT oid, obj_description(oid, 'pg_class') FROM pg_class WHERE oid = to_regclass($1)", {qualified(table)});
  if (found.empty()) return {.name = table};
  LoadedTable described{.name = table, .exists = true};
  // The table may have been created between the two queries.
  const Rows rows = columns->empty() ? sql_.query(kLoadedColumns, {qualified(table)}) : *columns;
  if (with_key) described.key = key_columns(sql_, static_cast<Oid>(found.number(0, 0)));
  for (int i = 0; i < rows.size(); ++i) {
    const oid::Modified actual{.type = static_cast<Oid>(rows.number(i, 5)), .modifier = std::stoll(rows.text(i, 6))};
    Type type = type_of_postgres(actual.type, actual.modifier);
    if (rows.flag(i, 7) && type.kind != TypeKind::kList) type = {.kind = TypeKind::kList, .children = {{.kind = TypeKind::kString}}};
    std::optional<Type> chosen = sql::type_in_comment(rows.view(i, 4));
    if (chosen && column_type_for(*chosen, /*has_database_text=*/false, is_native_) != actual) chosen.reset();
    described.columns.push_back({.name = rows.text(i, 0),
                                 .type = chosen.value_or(type),
                                 .native = rows.text(i, 1),
                                 .required = rows.flag(i, 2),
                                 .generated = rows.flag(i, 3),
                                 .widens = chosen.has_value(),
                                 .is_untyped = rows.view(i, 4) == sql::kUntypedComment && rows.view(i, 1) == "text" && !rows.flag(i, 8)});
  }
  described.is_ours = found.view(0, 1) == own_comment(described);
  return described;
}

sql::TableRelations TableLoad::relations(bool is_named) {
  const Rows keys = sql_.query(
      "SELECT c.oid, confrelid FROM pg_class c LEFT JOIN pg_constraint ON conrelid = c.oid AND contype = 'f' WHERE c.oid = to_regclass($1)",
      {qualified(sql::matching_table_name(table_names(), target(), is_named))});
  sql::TableRelations found;
  for (int i = 0; i < keys.size(); ++i) {
    found.id = keys.text(i, 0);
    if (!keys.is_null(i, 1)) found.parents.push_back(keys.text(i, 1));
  }
  return found;
}

std::optional<bool> TableLoad::has_rows(const std::string& table) {
  if (holds(table, "has_any_column_privilege(oid, 'SELECT')"))
    return !sql_.query(fmt::format("SELECT FROM {} LIMIT 1", own_rows(table))).empty();
  return holds(table, "relkind = 'r' AND pg_relation_size(oid) = 0") ? std::optional(false) : std::nullopt;
}

void TableLoad::lock(const std::string& table) {
  const std::uint64_t id = cdc::Fingerprint().add("sluice_load").add(schema_).add(table).value() >> 1U;
  sql_.enqueue("SELECT set_config('lock_timeout', '0', true)");
  sql_.enqueue(fmt::format("SELECT pg_advisory_lock({})", id));
  sql_.enqueue_sync();  // a new transaction sees the tables that the lock's last holder has created
}

std::string TableLoad::column_name(const LoadedTable& /*table*/, const std::string& field) const {
  return free_column_name(field);
}

const Rows& TableLoad::expect_type_name(const Type& type) {
  const auto [id, modifier] = column_type_for(type, /*has_database_text=*/false, is_native_);
  const auto [entry, is_new] = type_names_.try_emplace({std::to_string(id), std::to_string(modifier)});
  if (is_new) entry->second = sql_.later("SELECT format_type($1, $2)", entry->first);
  return *entry->second;
}

std::string TableLoad::type_name(const Type& type) {
  if (is_list_of_json(type)) return "jsonb[]";
  const Rows& name = expect_type_name(type);
  sql_.settle();
  return name.text(0, 0);
}

std::string TableLoad::type_note(const std::string& table, const Planned& column, const Type& type) const {
  const Type& element = is_native_ && type.kind == TypeKind::kList ? type.children.at(0) : type;
  const bool has_comment = !is_list_of_json(type) && sql::has_type_comment(element.kind, is_native_) &&
                           column_type_for(type, /*has_database_text=*/false, is_native_).type != oid::kText;
  const std::string comment = has_comment ? sql::type_comment(type) : std::string(column.is_untyped ? sql::kUntypedComment : "");
  if (comment.empty() && !column.settles && (!column.existing || !column.existing->widens)) return "";
  return fmt::format("COMMENT ON COLUMN {}.{} IS {};", qualified(table), column.quoted, string_literal(comment));
}

void TableLoad::mark_as_ours(const LoadedTable& table) {
  sql_.enqueue(fmt::format("COMMENT ON TABLE {} IS {}", qualified(target()), string_literal(own_comment(table))));
}

// A row that lacks a field gets the column's default. The checks reject a row while its number is still known.
std::string TableLoad::staged_columns(const Plan& plan) {
  std::vector<std::shared_ptr<const Rows>> attributes;
  for (const Planned& column : plan) {
    if (column.new_type && !is_list_of_json(*column.new_type)) expect_type_name(*column.new_type);
    const bool inherits = column.existing && !column.settles && !(column.new_type && load().retype);
    attributes.push_back(inherits ? sql_.later(kStagedAttributes, {qualified(target()), column.name}) : nullptr);
  }
  // A BEFORE INSERT trigger may correct a row.
  const bool has_checks = holds(target(), "relkind = 'r' AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tgtype & 7 = 7)");
  std::string columns;
  for (std::size_t i = 0; i < plan.size(); ++i) {
    const Planned& column = plan[i];
    append_item(columns, column.quoted + ' ');
    if (column.new_type) columns += type_name(*column.new_type);
    if (column.existing && !column.new_type) columns += column.existing->native;
    if (attributes[i]) columns.append(attributes[i]->view(0, 0)).append(has_checks ? attributes[i]->view(0, 1) : "");
    if (column.is_key) columns += " NOT NULL";
  }
  return columns;
}

bool TableLoad::wants_direct(const Plan& plan) {
  if (!holds(target(), "relkind IN ('r', 'p') AND has_schema_privilege(relnamespace, 'CREATE')")) return true;
  if (!load().direct || load().mode != LoadMode::kUpsert) return load().direct;
  // A direct upsert looks up each row.
  std::string names;
  for (const Planned& column : key_of(plan)) append_item(names, string_literal(column.name));
  return holds(target(), fmt::format(R"(EXISTS (
      SELECT FROM pg_index WHERE indrelid = c.oid AND indisunique AND indimmediate AND indpred IS NULL AND indnatts = {0}
        AND (SELECT count(*) FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (indkey) AND attname IN ({1})) = {0}))",
                                     load().key.size(), names));
}

std::string TableLoad::publishes_new_tables() const {
  constexpr int kFirstWithSchemaPublications = 150'000;
  constexpr const char* kAllTables = "EXISTS (SELECT FROM pg_publication WHERE puballtables)";
  if (PQserverVersion(sql_.get()) < kFirstWithSchemaPublications) return kAllTables;
  return fmt::format("{} OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnnspid = to_regnamespace({}))", kAllTables,
                     string_literal(quote(schema_)));
}

// An earlier release gave its staging tables the default privileges.
bool TableLoad::secure_staging(std::string_view suffix) {
  const std::string table = staging(suffix);
  if (!holds(table, "EXISTS (SELECT FROM aclexplode(relacl) WHERE grantee <> relowner)")) return true;
  if (holds(table, "EXISTS (SELECT FROM aclexplode(relacl) WHERE grantee <> relowner AND privilege_type <> 'SELECT')")) return false;
  make_private(sql_, qualified(table));
  return true;
}

TableLoad::LedgerAccess TableLoad::open_ledger(bool creates) {
  const Rows found = sql_.query(fmt::format(kLedgerPrivileges, creates ? publishes_new_tables() : "false"),
                                {qualified(sql::kLedgerTable), quote(schema_)});
  if (!found.is_null(0, 0)) return found.flag(0, 0) ? LedgerAccess::kUsable : LedgerAccess::kDenied;
  if (!found.is_null(0, 1) && !found.flag(0, 1)) return LedgerAccess::kDenied;
  // A subscriber would stop at the new table.
  if (!creates || found.is_null(0, 1) || (!load().ledger.is_required && found.flag(0, 2))) return LedgerAccess::kMissing;
  try {
    create_private_table(sql_, qualified(sql::kLedgerTable), fmt::format("({}, PRIMARY KEY ({}))", sql::kLedgerColumns, sql::kLedgerKey),
                         PrivateKind::kShared);
  } catch (const SqlError& error) {
    if (is_passing_fault(error)) throw;
    return LedgerAccess::kDenied;
  }
  return LedgerAccess::kUsable;
}

sql::FileLedger TableLoad::ledger(const std::string& table) {
  const auto select = [this](const std::string& query) {
    const Rows rows = sql_.query(query);
    sql::FileLedger::Rows texts(static_cast<std::size_t>(rows.size()));
    for (int i = 0; i < rows.size(); ++i) {
      for (int column = 0; column < PQnfields(rows.get()); ++column) texts[static_cast<std::size_t>(i)].push_back(rows.text(i, column));
    }
    return texts;
  };
  return {.name = qualified(sql::kLedgerTable),
          .target = table,
          .select = select,
          .literal = string_literal,
          .system = sql::FileLedger::System::kPostgres,
          .schema = schema_,
          .staging = staging()};
}

bool TableLoad::begin(bool has_siblings) {
  lock(staging());
  drop_abandoned();
  const LoadedTable table = read(target());
  const Plan plan = plan_for(table);
  if (table.exists && load().mode == LoadMode::kReplace && !has_siblings) check_no_cascade({this});
  if (plan.empty() || (table.exists && wants_direct(plan))) return false;
  const auto facts = sql_.later(fmt::format("SELECT to_regnamespace($1), {}", publishes_new_tables()), {quote(schema_)});
  std::string columns = staged_columns(plan);
  // A subscriber stops at a table that it lacks. Publications leave out unlogged tables.
  const bool is_hidden = facts->flag(0, 1);
  if (table.exists || is_hidden || !load().key.empty())
    append_item(columns, fmt::format("{} bigint GENERATED ALWAYS AS IDENTITY (CACHE 10000)", sql::kLoadOrder));
  sql_.begin();
  if (facts->is_null(0, 0)) {
    sql_.enqueue("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
    sql_.enqueue("CREATE SCHEMA IF NOT EXISTS " + quote(schema_));
  }
  std::string statements = create_tables_to_make_private(
      sql_, {{qualified(staging()), fmt::format("({})", columns)}, {qualified(staging("_offsets")), fmt::format("({})", kOffsetColumns)}},
      is_hidden);
  for (const Planned& column : plan) {
    if (column.new_type) {
      statements += type_note(staging(), column, *column.new_type);
    } else if (column.existing && column.existing->widens) {
      statements += type_note(staging(), column, column.existing->type);
    }
  }
  sql_.query(statements + "COMMIT");
  return true;
}

LoadState TableLoad::lock_staging() {
  lock(staging());
  const Rows found = sql_.query(R"(
      SELECT to_regclass($1) IS NOT NULL,
        EXISTS (SELECT FROM pg_class, aclexplode(relacl) WHERE oid IN (to_regclass($2), to_regclass($3)) AND grantee <> relowner))",
                                {qualified(staging("_done")), qualified(staging()), qualified(staging("_offsets"))});
  if (found.flag(0, 0)) return LoadState::kPublished;
  return !found.flag(0, 1) || (secure_staging("") && secure_staging("_offsets")) ? LoadState::kStaged : LoadState::kNone;
}

LoadState TableLoad::status(std::string_view token) {
  if (!token.empty()) {
    lock(staging());
    const std::string state = sql_.query("SELECT pg_xact_status($1::xid8)", {std::string(token)}).text(0, 0);
    return state == "committed" ? LoadState::kPublished : state == "aborted" ? LoadState::kNone : LoadState::kUnknown;
  }
  if (const LoadState state = lock_staging(); state != LoadState::kStaged) return state;
  return has_rows(staging()).value_or(false) && has_rows(staging("_offsets")).value_or(false) ? LoadState::kStaged : LoadState::kNone;
}

}  // namespace sluice::postgres
