// SPDX-License-Identifier: Apache-2.0
#include "schema_follower.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include <sluice/values/addresses.hpp>

#include "connectors/lib/postgres/column_conversions.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/key_order.hpp"
#include "dependent_views.hpp"
#include "enum_types.hpp"
#include "kept_types.hpp"
#include "statement.hpp"
#include "type_fit.hpp"

namespace sluice::postgres {
namespace {

std::string key_list(const std::vector<sql::TrackedColumn>& columns) {
  std::string list;
  for (const sql::TrackedColumn& column : sql::ordered_key(columns)) append_item(list, checked_name(column.target_name()));
  return list;
}

constexpr std::size_t kScriptBytesMax = 1700;  // the daemon cuts a hint at 2048 bytes, and escapes control characters

// The actions that give column $2 of table $1 back what a change to type $3 resets or rejects. PostgreSQL converts a default only by an
// assignment cast. The last field says that a boolean becomes a number, to which only an integer has a cast.
constexpr const char* kKeptAttributes = R"(
    SELECT CASE WHEN recasts THEN format('ALTER %I DROP DEFAULT, ', attname) END,
      concat(
        CASE WHEN recasts THEN format(', ALTER %I SET DEFAULT (%s)%s::%s', attname, pg_get_expr(adbin, adrelid),
          CASE WHEN counts THEN '::integer' END, $3::text) END,
        CASE WHEN attstorage <> old.typstorage AND new.typstorage <> 'p' THEN format(', ALTER %I SET STORAGE %s', attname,
          CASE attstorage WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' ELSE 'EXTENDED' END) END,
        CASE WHEN compression IN ('l', 'p') AND new.typstorage <> 'p' THEN format(', ALTER %I SET COMPRESSION %s', attname,
          CASE compression WHEN 'l' THEN 'lz4' ELSE 'pglz' END) END),
      counts
    FROM pg_attribute a JOIN pg_type old ON old.oid = atttypid JOIN pg_type new ON new.oid = to_regtype($3)
      LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum,
      LATERAL (SELECT to_jsonb(a)->>'attcompression' AS compression, old.typname = 'bool' AND new.typcategory IN ('N', 'V') AS counts,
        adbin IS NOT NULL AND old.oid <> new.oid AND new.typcategory <> 'S'
          AND NOT EXISTS (SELECT FROM pg_cast WHERE castsource = old.oid AND casttarget = new.oid AND castcontext <> 'e') AS recasts) facts
    WHERE attrelid = $1::regclass AND attname = $2)";

constexpr const char* kFollowedTable = "SELECT oid, relkind = 'r', relkind IN ('r', 'p') FROM pg_class WHERE oid = to_regclass($1)";

constexpr const char* kFollowedColumns = R"(
      WITH RECURSIVE base AS (
        SELECT attnum, atttypid AS type, atttypmod AS modifier, 0 AS depth
        FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped
        UNION ALL
        SELECT attnum, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), depth + 1
        FROM base JOIN pg_type ON oid = type WHERE typtype = 'd' OR typoutput = 'array_out'::regproc)
      SELECT DISTINCT ON (attnum) attname, attnum, format_type(atttypid, atttypmod), type, modifier, attgenerated <> '', attidentity <> '',
        (SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation c, pg_type t
         WHERE c.oid = attcollation AND t.oid = atttypid AND attcollation <> typcollation)
      FROM base JOIN pg_attribute USING (attnum) WHERE attrelid = to_regclass($1) ORDER BY attnum, depth DESC)";

constexpr const char* kFollowedKeys = R"(
      SELECT indexrelid, attname, conname
      FROM pg_index LEFT JOIN pg_constraint ON conrelid = indrelid AND conindid = indexrelid AND contype = 'p'
        CROSS JOIN unnest((indkey::int2[])[0:indnkeyatts - 1]) n LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = n
      WHERE indrelid = (SELECT to_regclass($1)) AND indisunique AND indisvalid AND indpred IS NULL ORDER BY 1)";

constexpr const char* kFindSchema = "SELECT to_regnamespace($1)";
constexpr std::string_view kAddPrimaryKey = "ADD PRIMARY KEY";

}  // namespace

void SchemaFollower::expect(Connection& sql, const std::string& table) {
  for (const char* query : {kFollowedTable, kFollowedColumns, kFollowedKeys}) sql.expect(query, {table});
}

SchemaFollower::SchemaFollower(Connection& sql, const SinkConfig& config, const sql::SchemaChange& change,
                               std::function<void()> expect_reads)
    : sql_(sql),
      config_(config),
      change_(change),
      table_(checked_name(stored_name(change.target.schema)) + '.' + checked_name(stored_name(change.target.table))),
      expect_reads_(std::move(expect_reads)),
      before_(change.before) {}

std::string SchemaFollower::run() {
  for (const Tracked& column : change_.after) {
    expect_type(sql_, column.type, column.modifier);
    if (!column.base_type.empty()) expect_type(sql_, column.base_type, column.base_modifier);
  }
  const bool exists = load();
  if (!exists) sql_.expect(kFindSchema, {quote(change_.target.schema)});
  choose_names();
  if (!exists) {
    create();
    before_.clear();
  }
  // After the target was restored or migrated, its columns are found by name.
  const bool renumber = std::ranges::none_of(before_, &Tracked::number);
  for (Tracked& column : before_) {
    if (renumber && attributes_.contains(column.target_name())) column.number = attributes_[column.target_name()].number;
  }
  known_ = describe(before_);
  wanted_ = describe(change_.after);
  place_columns();
  for (Tracked& column : change_.after) {
    const auto found = attributes_.find(column.target_name());
    column.number = found == attributes_.end() ? 0 : found->second.number;
    if (column.number == 0 && column.key && is_table_)
      demand(fmt::format("table {} has no column {}", table_, quote(column.name)), "ADD COLUMN");
    if (column.number != 0 && found->second.generated) follow_expression(column);
    if (column.number == 0 || attributes_[column.target_name()].generated) continue;
    if (const Tracked* const old = previous(column); old != nullptr && old->number != column.number && !(renumber && old->number == 0)) {
      lost_ = fmt::format("column {} was added to the target without its values", quote(column.name));
    }
    if (!config_.allow_rounding && rounds(column, attributes_[column.target_name()])) rounded_.insert(column.id);
  }
  // The server may have dropped indexes with the columns, so the rest is planned only now.
  load_keys();
  for (const Step& step : plan().steps) {
    if (step.kind == Step::Kind::kRetype) retype_column(step);
    if (is_table_) follow_key(step);  // a view has no index of its own
  }
  return lost_;
}

const std::string& SchemaFollower::type_of(const Tracked& column) {
  std::string& type = types_[{column.type, column.modifier, column.base_type, column.base_modifier, column.details.encode()}];
  if (type.empty()) type = resolve_type(sql_, column.type, column.modifier, column.base_type, column.base_modifier);
  if (type == "text" && config_.fits_values())
    type = values::address_bits(column.closest_type()) != 0 ? "inet" : find_enum(sql_, column).value_or(type);
  return type;
}

std::string SchemaFollower::definition_of(const Tracked& column) {
  const std::string& type = type_of(column);
  return config_.keep_types ? type + collate_clause(sql_, column, type) : type;
}

bool SchemaFollower::rounds(const Tracked& column, const Attribute& target) {
  if (type_of(column) == target.type) return false;
  const Rows source =
      sql_.read("SELECT CASE WHEN typoutput = 'array_out'::regproc THEN typelem ELSE oid END FROM pg_type WHERE oid = to_regtype($1)",
                {type_of(column)});
  int modifier = -1;
  const std::string& digits = column.base_type.empty() ? column.modifier : column.base_modifier;
  std::from_chars(digits.data(), digits.data() + digits.size(), modifier);
  return rounds_silently({.type = static_cast<Oid>(source.number(0, 0)), .modifier = modifier},
                         {.type = target.base_type, .modifier = target.modifier});
}

bool SchemaFollower::outgrows_usual_type(const Step& step) const {
  return step.before != nullptr && wanted_by(step).type.starts_with(cdc::kMysqlTypePrefix) && step.wanted->native != step.before->native &&
         step.wanted->native != step.found->native && is_usual_narrowing(step.before->native, step.found->native);
}

std::vector<mirror::PlanColumn> SchemaFollower::describe(const std::vector<Tracked>& columns) {
  std::vector<mirror::PlanColumn> described;
  described.reserve(columns.size());
  for (const Tracked& c : columns)
    described.push_back({.name = std::string(column_name(c.name)), .key = c.key, .id = c.id, .number = c.number, .native = type_of(c)});
  return described;
}

mirror::ColumnPlan SchemaFollower::plan() {
  found_.columns.clear();
  for (const auto& [name, at] : attributes_)
    found_.columns.push_back({.name = name, .not_null = !at.identity, .is_fixed = at.generated, .number = at.number, .native = at.type});
  // A type that the target's owner chose is kept as long as it stores the values exactly.
  const auto retypes = [&](const Step& step, bool follows) {
    return ((follows || (config_.create_tables && outgrows_usual_type(step))) && !change_.shared) || rounded_.contains(step.wanted->id);
  };
  const bool owns = config_.create_tables && !change_.shared;
  return mirror::plan(known_, wanted_, found_,
                      {.may_add = config_.create_tables,
                       .may_retype = config_.create_tables,
                       .follows = true,
                       .identity = mirror::ColumnIdentity::kNumber,
                       .may_drop = owns && config_.drop_columns,
                       .may_rename = owns,
                       .may_add_key = config_.create_tables,
                       .refills = change_.refills,
                       .retypes = retypes});
}

void SchemaFollower::load_keys() {
  const Rows parts = sql_.read(kFollowedKeys, {table_});
  for (int i = 0; i < parts.size(); ++i) {
    if (i == 0 || parts.view(i, 0) != parts.view(i - 1, 0)) found_.keys.push_back({.is_primary = !parts.is_null(i, 2)});
    found_.keys.back().columns.insert(parts.text(i, 1));
    if (parts.is_null(i, 1)) found_.keys.back().is_partial = true;
    if (!parts.is_null(i, 2)) primary_key_ = parts.text(i, 2);
  }
}

bool SchemaFollower::load() {
  expect(sql_, table_);
  const Rows table = sql_.read(kFollowedTable, {table_});
  if (table.empty()) return false;
  is_table_ = table.flag(0, 2);
  own_rows_ = (table.flag(0, 1) ? "ONLY " : "") + table_;
  const Rows rows = sql_.read(kFollowedColumns, {table_});
  attributes_.clear();
  for (int i = 0; i < rows.size(); ++i) {
    attributes_[rows.text(i, 0)] = {.number = std::stoll(rows.text(i, 1)),
                                    .type = rows.text(i, 2),
                                    .base_type = static_cast<Oid>(rows.number(i, 3)),
                                    .modifier = std::stoi(rows.text(i, 4)),
                                    .generated = rows.flag(i, 5),
                                    .identity = rows.flag(i, 6),
                                    .collation = rows.text(i, 7)};
  }
  return true;
}

void SchemaFollower::create() {
  if (!config_.create_tables) {
    throw ConnectorError("postgres.setup", fmt::format("table {} does not exist", table_),
                         {.hint = "Create it, or set `create_tables = true`."});
  }
  std::string columns;
  for (const Tracked& column : change_.after) {
    append_item(columns, checked_name(column.target_name()) + ' ' + definition_of(column));
  }
  if (const std::string key = key_list(change_.after); !key.empty()) append_item(columns, fmt::format("PRIMARY KEY ({})", key));
  // Workers that race to create a schema would get a unique violation.
  sql_.enqueue("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  const std::string schema = quote(change_.target.schema);
  if (sql_.read(kFindSchema, {schema}).is_null(0, 0)) sql_.query("CREATE SCHEMA IF NOT EXISTS " + schema);
  sql_.enqueue(fmt::format("CREATE TABLE IF NOT EXISTS {} ({})", table_, columns));
  reload();
}

void SchemaFollower::reload() {
  sql_.forget_reads(table_);
  expect_reads_();
  static_cast<void>(load());
}

const SchemaFollower::Tracked* SchemaFollower::previous(const Tracked& column) const {
  const auto found = std::ranges::find(before_, column.id, &Tracked::id);
  return found == before_.end() ? nullptr : &*found;
}

void SchemaFollower::alter(const std::string& action) {
  enqueue_ddl(sql_, fmt::format("ALTER TABLE {} {}", table_, action));
  if (action.starts_with(kAddPrimaryKey) && own_rows_ != table_) return reload();
  sql_.forget_reads();  // other actions also change partitions and child tables
  static_cast<void>(load());
}

void SchemaFollower::alter_or_empty(const std::string& action, const std::string& action_when_empty) {
  if (!change_.refills || change_.shared || change_.keeps_rows) return alter(action);
  sql_.settle();
  sql_.enqueue("SAVEPOINT sluice_alter");
  try {
    alter(action);
  } catch (const SqlError& error) {
    // A bad value, a constraint violation, or no cast.
    if (!error.sqlstate().starts_with("22") && !error.sqlstate().starts_with("23") && error.sqlstate() != "42846") throw;
    sql_.query(fmt::format("ROLLBACK TO sluice_alter; DELETE FROM {}", own_rows_));
    alter(action_when_empty);
  }
  sql_.enqueue("RELEASE sluice_alter");
}

void SchemaFollower::demand(const std::string& reason, const std::string& action) const {
  throw ConnectorError("postgres.setup", reason,
                       {.hint = fmt::format("Run ALTER TABLE {} {} on the target{}.", table_, action,
                                            config_.create_tables ? "" : ", or set `create_tables = true`")});
}

void SchemaFollower::place_columns() {
  const mirror::ColumnPlan planned = plan();
  const auto place = [](Tracked& column, const std::string& name) { column.alias = name == column.name ? "" : name; };
  for (std::size_t i = 0; i < wanted_.size(); ++i) {
    if (planned.holders[i] != nullptr) place(change_.after[i], planned.holders[i]->name);
  }
  for (const Step& step : planned.steps) {
    if (step.kind == Step::Kind::kDrop || step.kind == Step::Kind::kAbandon) {
      drop_column(step);
    } else if (step.kind == Step::Kind::kAdd) {
      add_column(step);
    } else if (step.kind == Step::Kind::kRename) {
      const std::string action = fmt::format("RENAME {} TO {}", quote(step.old_name), checked_name(step.name));
      if (step.is_refused) demand(fmt::format("the source renamed column {} to {}", quote(step.before->name), quote(step.name)), action);
      alter(action);
      place(wanted_by(step), step.name);
    } else if (step.kind == Step::Kind::kAdopt && step.is_refused) {
      throw ConnectorError(
          "postgres.setup",
          fmt::format("column {} has no unique match in table {}: several names differ only by case", quote(step.wanted->name), table_),
          {.hint = "Give the target's columns the exact names of the source's."});
    }
  }
}

// A column that is in the way of a rename stays, and the rename fails.
void SchemaFollower::drop_column(const Step& step) {
  if (!config_.create_tables || step.found == nullptr || step.is_refused) return;
  if (step.kind == Step::Kind::kAbandon) {
    if (!step.before->key && step.found->not_null) alter(fmt::format("ALTER {} DROP NOT NULL", quote(step.name)));
    return;
  }
  if (const auto views = DependentViews::of(sql_, table_, step.name); !views.names.empty()) {
    throw ConnectorError(
        "postgres.setup", fmt::format("the source dropped column {}, on which these views depend: {}", quote(step.name), views.names),
        {.hint = fmt::format("Change the views, or set `drop_columns = false` to keep the column, or run {}on the target.", views.drop)});
  }
  alter("DROP COLUMN " + quote(step.name));
}

// The table's owner may have avoided the name of a system column by its case.
std::string_view SchemaFollower::column_name(std::string_view source_name) const {
  const std::string_view stored = stored_column_name(source_name);
  if (!is_system_column(source_name) || attributes_.contains(std::string(stored))) return stored;
  const auto* const found =
      sql::find_ignoring_case(attributes_, source_name, [](const auto& entry) -> std::string_view { return entry.first; });
  return found != nullptr ? std::string_view(found->first) : stored;
}

void SchemaFollower::choose_names() {
  std::map<std::string_view, std::string_view> taken;
  for (Tracked& column : change_.after) {
    const std::string_view stored = column_name(column.name);
    if (stored != column.name) column.alias = stored;
    const auto [other, is_free] = taken.emplace(stored, column.name);
    if (is_free) continue;
    throw ConnectorError(
        "postgres.setup",
        fmt::format("columns {} and {} {}", quote(other->second), quote(column.name),
                    is_system_column(column.name) || is_system_column(other->second) ? "both need the column " + quote(stored)
                                                                                     : "differ only after PostgreSQL's limit of 63 bytes"),
        {.hint = "Rename or exclude one of them at the source, and request a snapshot."});
  }
}

// The server stores the default of a new column once, for all existing rows.
void SchemaFollower::add_column(const Step& step) {
  const Tracked& column = wanted_by(step);
  const std::string& type = step.wanted->native;
  const std::string name = checked_name(step.name);
  if (step.is_refused) {
    // The first row that has a value for it holds the table.
    if (step.loses_values || config_.ignore_unknown_fields) return;
    demand(fmt::format("table {} has no column {}", table_, quote(column.name)), fmt::format("ADD {} {}", name, type));
  }
  std::vector<cdc::ColumnValue> none;
  std::vector<cdc::ColumnValue>& values = change_.initial_values != nullptr ? *change_.initial_values : none;
  const auto initial = std::ranges::find(values, column.name, &cdc::ColumnValue::column);
  if (initial == values.end()) return alter(fmt::format("ADD {} {}", name, definition_of(column)));
  const Rows output = sql_.query("SELECT typoutput::text FROM pg_type WHERE oid = to_regtype($1)", {type});
  const Column added{.name = column.name, .quoted = name, .kind = kind_of(output.view(0, 0)), .base_type = type};
  alter(fmt::format("ADD {} {} DEFAULT {}", name, definition_of(column), value_literal(initial->value, added, config_)));
  alter(fmt::format("ALTER {} DROP DEFAULT", name));
  values.erase(initial);
}

// Only a PostgreSQL source tells which of its columns are generated.
void SchemaFollower::follow_expression(const Tracked& column) {
  if (column.generated || column.type.starts_with(cdc::kMysqlTypePrefix) || !change_.has_column_ids) return;
  const Tracked* const old = previous(column);
  // The target's owner may compute a column that the source's application fills.
  const bool was_generated = old != nullptr ? old->generated : change_.table != nullptr && change_.table->unsent.contains(column.name);
  if (!was_generated) return;
  const std::string action = fmt::format("ALTER {} DROP EXPRESSION", quote(column.target_name()));
  if (!config_.create_tables) {
    demand(fmt::format("column {} is generated in table {}, but not at the source", quote(column.target_name()), table_), action);
  }
  alter(action);
}

void SchemaFollower::retype_column(const Step& step) {
  const Tracked& column = wanted_by(step);
  const Attribute target = attributes_[column.target_name()];
  const std::string& wanted = step.wanted->native;
  const bool followed = (!step.loses_values || outgrows_usual_type(step)) && !change_.shared;
  const bool collates =
      !target.collation.empty() && sql_.query("SELECT typcollation <> 0 FROM pg_type WHERE oid = to_regtype($1)", {wanted}).flag(0, 0);
  const std::string collate = collates ? " COLLATE " + target.collation : "";
  const std::string action = fmt::format("ALTER {} TYPE {}{}", quote(column.target_name()), wanted, collate);
  if (!followed)
    lost_ = fmt::format("column {} was {} at the target, which rounds the source's values", quote(column.target_name()), target.type);
  change_type(column.target_name(), wanted, action,
              fmt::format("column {} is {} at the source, but {} in table {}", quote(column.target_name()), wanted, target.type, table_) +
                  (followed ? "" : ", which would round values (see `allow_rounding`)"));
}

void SchemaFollower::change_type(const std::string& name, const std::string& type, const std::string& action, const std::string& reason) {
  const auto views = DependentViews::of(sql_, table_, name);
  if (!config_.create_tables && views.names.empty()) demand(reason, action);
  const Rows kept = sql_.query(kKeptAttributes, {table_, name, type});
  const auto converting = [&](std::string_view value) {
    return fmt::format("{}{} USING {}{}", kept.view(0, 0), action, value, kept.view(0, 1));
  };
  // No cast leads from one enum to another, which a renamed type needs.
  const auto is_enum = [&](const Tracked& column) { return column.target_name() == name && !column.details.name.empty(); };
  const char* const through = std::ranges::any_of(change_.after, is_enum) ? "text::" : kept.flag(0, 2) ? "integer::" : "";
  const std::string actions = converting(fmt::format("{}::{}{}", quote(name), through, type));
  std::string script = fmt::format("BEGIN; {}ALTER TABLE {} {}; {}COMMIT;", views.drop, table_, actions, views.create);
  if (script.size() > kScriptBytesMax || script.find_first_of("\n\r\t") != std::string::npos) {
    script =
        fmt::format("ALTER TABLE {} {}; Before it, save the views with pg_dump and drop them. After it, restore them.", table_, actions);
  }
  if (!config_.create_tables || !views.are_replaceable) {
    throw ConnectorError("postgres.setup", fmt::format("{}, and these views depend on it: {}", reason, views.names),
                         {.hint = "Run this on the target: " + script});
  }
  try {
    if (!views.names.empty()) run_ddl(sql_, views.drop);
    alter_or_empty(actions, converting("NULL"));
    if (!views.names.empty()) sql_.query(views.create);
  } catch (const SqlError& error) {
    // Another object depends on the column or on a view, or a definition does not suit the new type.
    const std::string& state = error.sqlstate();
    if (state != "0A000" && state != "2BP01" && (!state.starts_with("42") || (state == "42501" && views.names.empty()))) throw;
    throw ConnectorError("postgres.setup", fmt::format("{}, and the sink cannot change it: {}", reason, error.what()),
                         {.hint = "Change or drop the object that the error concerns, or adapt and run this on the target: " + script});
  }
}

void SchemaFollower::follow_key(const Step& step) {
  if (step.kind == Step::Kind::kRelax) return alter(fmt::format("ALTER {} DROP NOT NULL", quote(step.name)));
  if (step.kind == Step::Kind::kDropKey) {
    if (!step.is_refused) return alter("DROP CONSTRAINT " + quote(primary_key_));
    throw ConnectorError("postgres.setup", fmt::format("the source no longer has the primary key of table {}", table_),
                         {.hint = "The table's next snapshot changes the key."});
  }
  if (step.kind != Step::Kind::kAddKey && step.kind != Step::Kind::kAddUnique) return;
  const std::string action =
      fmt::format("{} ({})", step.kind == Step::Kind::kAddKey ? kAddPrimaryKey : "ADD UNIQUE", key_list(change_.after));
  if (step.is_refused) {
    throw ConnectorError("postgres.setup",
                         fmt::format("the source's key is ({}), but table {} has no unique index on it", key_list(change_.after), table_),
                         {.hint = fmt::format("Run ALTER TABLE {} {} on the target.", table_, action)});
  }
  alter_or_empty(action, action);
}

}  // namespace sluice::postgres
