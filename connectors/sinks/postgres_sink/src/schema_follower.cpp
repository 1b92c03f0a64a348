// SPDX-License-Identifier: Apache-2.0
#include "schema_follower.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include <fmt/format.h>

#include "connectors/lib/postgres/stored_text.hpp"
#include "dependent_views.hpp"
#include "statement.hpp"
#include "type_fit.hpp"

namespace sluice::postgres {
namespace {

std::string type_of(Connection& sql, const sql::TrackedColumn& column) {
  return resolve_type(sql, column.type, column.modifier, column.base_type, column.base_modifier);
}

std::string key_list(const std::vector<sql::TrackedColumn>& columns) {
  std::string list;
  for (const sql::TrackedColumn& column : columns) {
    if (column.key) append_item(list, checked_name(column.target_name()));
  }
  return list;
}

constexpr std::size_t kScriptBytesMax = 1700;  // the daemon cuts a hint at 2048 bytes, and escapes control characters

// The actions that give column $2 of table $1 back what a change to type $3 resets or rejects. PostgreSQL converts a default only by an
// assignment cast.
constexpr const char* kKeptAttributes = R"(
    SELECT CASE WHEN recasts THEN format('ALTER %I DROP DEFAULT, ', attname) END,
      concat(
        CASE WHEN recasts THEN format(', ALTER %I SET DEFAULT (%s)::%s', attname, pg_get_expr(adbin, adrelid), $3::text) END,
        CASE WHEN attstorage <> old.typstorage AND new.typstorage <> 'p' THEN format(', ALTER %I SET STORAGE %s', attname,
          CASE attstorage WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' ELSE 'EXTENDED' END) END,
        CASE WHEN compression IN ('l', 'p') AND new.typstorage <> 'p' THEN format(', ALTER %I SET COMPRESSION %s', attname,
          CASE compression WHEN 'l' THEN 'lz4' ELSE 'pglz' END) END)
    FROM pg_attribute a JOIN pg_type old ON old.oid = atttypid JOIN pg_type new ON new.oid = to_regtype($3)
      LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum,
      LATERAL (SELECT to_jsonb(a)->>'attcompression' AS compression,
        adbin IS NOT NULL AND old.oid <> new.oid AND new.typcategory <> 'S'
          AND NOT EXISTS (SELECT FROM pg_cast WHERE castsource = old.oid AND casttarget = new.oid AND castcontext <> 'e') AS recasts) facts
    WHERE attrelid = $1::regclass AND attname = $2)";

}  // namespace

SchemaFollower::SchemaFollower(Connection& sql, const SinkConfig& config, const sql::SchemaChange& change)
    : sql_(sql),
      config_(config),
      change_(change),
      table_(checked_name(stored_name(change.target.schema)) + '.' + checked_name(stored_name(change.target.table))),
      before_(change.before) {}

std::string SchemaFollower::run() {
  shorten_names();
  if (!load()) {
    create();
    before_.clear();
  }
  // After the target was restored or migrated, its columns are found by name.
  const bool renumber = std::ranges::none_of(before_, &Tracked::number);
  for (Tracked& column : before_) {
    if (renumber && attributes_.contains(column.target_name())) column.number = attributes_[column.target_name()].number;
  }
  drop_columns();
  rename_columns();
  for (Tracked& column : change_.after) match_other_case(column);
  add_columns();
  for (Tracked& column : change_.after) {
    const auto found = attributes_.find(column.target_name());
    column.number = found == attributes_.end() ? 0 : found->second.number;
    if (column.number != 0 && found->second.generated) follow_expression(column);
    if (column.number == 0 || attributes_[column.target_name()].generated) continue;
    if (const Tracked* const old = previous(column); old != nullptr && old->number != column.number && !(renumber && old->number == 0)) {
      lost_ = fmt::format("column {} was added to the target without its values", quote(column.name));
    }
    retype_column(column);
  }
  if (is_table_) follow_key();  // a view has no index of its own
  return lost_;
}

bool SchemaFollower::load() {
  const Rows table = sql_.query("SELECT oid, relkind = 'r', relkind IN ('r', 'p') FROM pg_class WHERE oid = to_regclass($1)", {table_});
  if (table.empty()) return false;
  is_table_ = table.flag(0, 2);
  own_rows_ = (table.flag(0, 1) ? "ONLY " : "") + table_;
  const Rows rows = sql_.query(R"(
      WITH RECURSIVE base AS (
        SELECT attnum, atttypid AS type, atttypmod AS modifier, 0 AS depth
        FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
        UNION ALL
        SELECT attnum, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), depth + 1
        FROM base JOIN pg_type ON oid = type WHERE typtype = 'd' OR typoutput = 'array_out'::regproc)
      SELECT DISTINCT ON (attnum) attname, attnum, format_type(atttypid, atttypmod), type, modifier, attgenerated <> '', attidentity <> '',
        (SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation c, pg_type t
         WHERE c.oid = attcollation AND t.oid = atttypid AND attcollation <> typcollation)
      FROM base JOIN pg_attribute USING (attnum) WHERE attrelid = $1 ORDER BY attnum, depth DESC)",
                               {table.text(0, 0)});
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
    append_item(columns, checked_name(column.target_name()) + ' ' + type_of(sql_, column));
  }
  if (const std::string key = key_list(change_.after); !key.empty()) append_item(columns, fmt::format("PRIMARY KEY ({})", key));
  // Workers that race to create a schema would get a unique violation.
  sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  const std::string schema = quote(change_.target.schema);
  if (sql_.query("SELECT to_regnamespace($1)", {schema}).is_null(0, 0)) sql_.query("CREATE SCHEMA IF NOT EXISTS " + schema);
  sql_.query(fmt::format("CREATE TABLE IF NOT EXISTS {} ({})", table_, columns));
  static_cast<void>(load());
}

const SchemaFollower::Tracked* SchemaFollower::previous(const Tracked& column) const {
  const auto found = std::ranges::find(before_, column.id, &Tracked::id);
  return found == before_.end() ? nullptr : &*found;
}

std::string SchemaFollower::name_at_target(const Tracked& previous) const {
  const auto found = std::ranges::find(attributes_, previous.number, [](const auto& entry) { return entry.second.number; });
  return found == attributes_.end() ? "" : found->first;
}

void SchemaFollower::alter(const std::string& action) {
  run_ddl(sql_, fmt::format("ALTER TABLE {} {}", table_, action));
  static_cast<void>(load());
}

void SchemaFollower::alter_or_empty(const std::string& action, const std::string& action_when_empty) {
  if (!change_.refills || change_.shared) return alter(action);
  sql_.query("SAVEPOINT sluice_alter");
  try {
    alter(action);
  } catch (const SqlError& error) {
    // A bad value, a constraint violation, or no cast.
    if (!error.sqlstate().starts_with("22") && !error.sqlstate().starts_with("23") && error.sqlstate() != "42846") throw;
    sql_.query(fmt::format("ROLLBACK TO sluice_alter; DELETE FROM {}", own_rows_));
    alter(action_when_empty);
  }
  sql_.query("RELEASE sluice_alter");
}

void SchemaFollower::demand(const std::string& reason, const std::string& action) const {
  throw ConnectorError("postgres.setup", reason,
                       {.hint = fmt::format("Run ALTER TABLE {} {} on the target{}.", table_, action,
                                            config_.create_tables ? "" : ", or set `create_tables = true`")});
}

void SchemaFollower::drop_columns() {
  for (const Tracked& old : before_) {
    const std::string name = name_at_target(old);
    if (!config_.create_tables || name.empty() || std::ranges::count(change_.after, old.id, &Tracked::id) > 0) continue;
    if (config_.drop_columns && !change_.shared) {
      if (const auto views = DependentViews::of(sql_, table_, name); !views.names.empty()) {
        throw ConnectorError(
            "postgres.setup", fmt::format("the source dropped column {}, on which these views depend: {}", quote(name), views.names),
            {.hint =
                 fmt::format("Change the views, or set `drop_columns = false` to keep the column, or run {}on the target.", views.drop)});
      }
      alter("DROP COLUMN " + quote(name));
    } else if (!old.key && !attributes_[name].identity) {
      alter(fmt::format("ALTER {} DROP NOT NULL", quote(name)));
    }
  }
}

void SchemaFollower::rename_columns() {
  std::vector<std::pair<std::string, std::string>> renames;
  for (Tracked& column : change_.after) {
    const Tracked* const old = previous(column);
    const std::string name = old == nullptr ? "" : name_at_target(*old);
    const std::string wanted(stored_name(column.name));
    if (name.empty() || name == wanted) continue;
    // The target's migration can be ahead of the events.
    if (old->name == column.name || (name != stored_name(old->name) && !config_.create_tables)) {
      column.alias = name;
      continue;
    }
    if (!config_.create_tables || change_.shared) {
      if (change_.refills && attributes_.contains(wanted)) continue;
      demand(fmt::format("the source renamed column {} to {}", quote(old->name), quote(column.name)),
             fmt::format("RENAME {} TO {}", quote(name), quote(wanted)));
    }
    renames.emplace_back(name, wanted);
  }
  // Temporary names let columns exchange theirs.
  for (std::size_t i = 0; i < renames.size(); ++i) alter(fmt::format("RENAME {} TO sluice_renamed_{}", quote(renames[i].first), i));
  for (std::size_t i = 0; i < renames.size(); ++i) alter(fmt::format("RENAME sluice_renamed_{} TO {}", i, checked_name(renames[i].second)));
}

// DDL without quotes, such as pgloader's, turns firstName into firstname.
void SchemaFollower::match_other_case(Tracked& column) {
  if (attributes_.contains(column.target_name())) return;
  bool is_matched = false;
  for (const auto& [name, attribute] : attributes_) {
    if (!sql::same_ignoring_case(name, stored_name(column.name)) || std::ranges::count(change_.after, name, &Tracked::target_name) > 0 ||
        std::ranges::count(before_, attribute.number, &Tracked::number) > 0)
      continue;
    const auto competes = [&](const Tracked& other) {
      return &other != &column && sql::same_ignoring_case(other.name, column.name) && !attributes_.contains(other.target_name());
    };
    if (std::exchange(is_matched, true) || std::ranges::any_of(change_.after, competes)) {
      throw ConnectorError(
          "postgres.setup",
          fmt::format("column {} has no unique match in table {}: several names differ only by case", quote(column.name), table_),
          {.hint = "Give the target's columns the exact names of the source's."});
    }
    column.alias = name;
  }
}

void SchemaFollower::shorten_names() {
  std::map<std::string_view, std::string_view> taken;
  for (Tracked& column : change_.after) {
    const std::string_view stored = stored_name(column.name);
    if (stored != column.name) column.alias = stored;
    const auto [other, is_free] = taken.emplace(stored, column.name);
    if (is_free) continue;
    throw ConnectorError(
        "postgres.setup",
        fmt::format("columns {} and {} differ only after PostgreSQL's limit of 63 bytes", quote(other->second), quote(column.name)),
        {.hint = "Rename or exclude one of them at the source, and request a snapshot."});
  }
}

void SchemaFollower::add_columns() {
  for (const Tracked& column : change_.after) {
    if (attributes_.contains(column.target_name())) continue;
    const std::string type = type_of(sql_, column);
    const std::string action = fmt::format("ADD {} {}", checked_name(column.target_name()), type);
    if (config_.create_tables) {
      add_column(column, type);
    } else if (!before_.empty() && previous(column) == nullptr && !config_.ignore_unknown_fields) {
      demand(fmt::format("table {} has no column {}", table_, quote(column.name)), action);
    }
  }
}

// The server stores the default of a new column once, for all existing rows.
void SchemaFollower::add_column(const Tracked& column, const std::string& type) {
  const std::string name = checked_name(column.target_name());
  std::vector<cdc::ColumnValue> none;
  std::vector<cdc::ColumnValue>& values = change_.initial_values != nullptr ? *change_.initial_values : none;
  const auto initial = std::ranges::find(values, column.name, &cdc::ColumnValue::column);
  if (initial == values.end()) return alter(fmt::format("ADD {} {}", name, type));
  const Rows output = sql_.query("SELECT typoutput::text FROM pg_type WHERE oid = to_regtype($1)", {type});
  const Column added{.name = column.name, .quoted = name, .kind = kind_of(output.view(0, 0)), .base_type = type};
  alter(fmt::format("ADD {} {} DEFAULT {}", name, type, value_literal(initial->value, added, config_)));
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

void SchemaFollower::retype_column(const Tracked& column) {
  const Attribute target = attributes_[column.target_name()];
  const std::string wanted = type_of(sql_, column);
  if (wanted == target.type) return;
  const Tracked* const old = previous(column);
  // A type that the target's owner chose is kept as long as it stores the values exactly.
  const bool followed = old != nullptr && !change_.shared && (old->type != column.type || old->modifier != column.modifier) &&
                        type_of(sql_, *old) == target.type;
  const Rows source = sql_.query(
      "SELECT CASE WHEN typoutput = 'array_out'::regproc THEN typelem ELSE oid END, typcollation <> 0 FROM pg_type WHERE oid = "
      "to_regtype($1)",
      {wanted});
  int modifier = -1;
  const std::string& digits = column.base_type.empty() ? column.modifier : column.base_modifier;
  std::from_chars(digits.data(), digits.data() + digits.size(), modifier);
  const bool rounds = rounds_silently({.type = static_cast<Oid>(source.number(0, 0)), .modifier = modifier},
                                      {.type = target.base_type, .modifier = target.modifier});
  if (!followed && (!rounds || config_.allow_rounding)) return;
  const std::string collate = source.flag(0, 1) && !target.collation.empty() ? " COLLATE " + target.collation : "";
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
  const std::string actions = converting(fmt::format("{}::{}", quote(name), type));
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

void SchemaFollower::follow_key() {
  std::set<std::int64_t> key;
  std::set<std::int64_t> old_key;
  for (const Tracked& column : change_.after) {
    if (column.key && column.number == 0) demand(fmt::format("table {} has no column {}", table_, quote(column.name)), "ADD COLUMN");
    if (column.key) key.insert(column.number);
  }
  for (const Tracked& column : before_) {
    if (column.key) old_key.insert(column.number);
  }
  const Rows indexes = sql_.query(R"(
      SELECT (SELECT string_agg(n::text, ',' ORDER BY n) FROM unnest((indkey::int2[])[0:indnkeyatts - 1]) n), conname
      FROM pg_index LEFT JOIN pg_constraint ON conindid = indexrelid AND contype = 'p'
      WHERE indrelid = $1::regclass AND indisunique AND indisvalid AND indpred IS NULL)",
                                  {table_});
  bool has_key = key.empty();
  bool has_primary_key = false;
  const bool may_alter = config_.create_tables && change_.refills && !change_.shared;
  for (int i = 0; i < indexes.size(); ++i) {
    const auto covers = [&](const std::set<std::int64_t>& numbers) {
      return indexes.view(i, 0) == fmt::to_string(fmt::join(numbers, ","));
    };
    has_key = has_key || covers(key);
    if (indexes.is_null(i, 1)) continue;
    const bool obsolete = config_.create_tables && !change_.shared && key != old_key && covers(old_key);
    if (obsolete && !change_.refills) {
      throw ConnectorError("postgres.setup", fmt::format("the source no longer has the primary key of table {}", table_),
                           {.hint = "The table's next snapshot changes the key."});
    }
    has_primary_key = !obsolete;
    if (!has_primary_key) alter("DROP CONSTRAINT " + quote(indexes.view(i, 1)));
  }
  // The old key made its columns NOT NULL.
  for (const Tracked& column : before_) {
    const std::string name = name_at_target(column);
    if (!may_alter || has_primary_key || !column.key || name.empty() || key.contains(column.number) || attributes_[name].identity) continue;
    alter(fmt::format("ALTER {} DROP NOT NULL", quote(name)));
  }
  if (has_key) return;
  const std::string action = fmt::format("ADD {} ({})", has_primary_key ? "UNIQUE" : "PRIMARY KEY", key_list(change_.after));
  if (!config_.create_tables || (!change_.refills && !before_.empty())) {
    throw ConnectorError("postgres.setup",
                         fmt::format("the source's key is ({}), but table {} has no unique index on it", key_list(change_.after), table_),
                         {.hint = fmt::format("Run ALTER TABLE {} {} on the target.", table_, action)});
  }
  alter_or_empty(action, action);
}

}  // namespace sluice::postgres
