// SPDX-License-Identifier: Apache-2.0
#include "ddl/statement.hpp"

#include <algorithm>
#include <set>

#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kStatementTokensMax = 1'000'000;

// Reads the clauses of one ALTER TABLE.
class AlterParser {
 public:
  AlterParser(TableName table, std::string_view database, std::uint64_t sql_mode)
      : effect_{.table = std::move(table), .sql_mode = sql_mode}, database_(database) {}

  std::vector<Effect> parse(Tokens in, bool ignores_errors) {
    if (ignores_errors) rewrites("ALTER IGNORE TABLE can remove rows");
    // A clause about partitions comes last, needs no comma before it, and has commas of its own.
    for (const char* const start :
         {"partition by", "remove partitioning", "add partition", "drop partition", "truncate partition", "reorganize partition",
          "coalesce partition", "rebuild partition", "analyze partition", "optimize partition", "check partition", "order by"}) {
      if (Tokens rest = in; rest.skip_to(start) && !rest.at({"order by"})) effect_.change.partitions = parse_partition_change(rest);
      in = in.before(start);
    }
    if (effect_.change.partitions.kind == PartitionChange::Kind::kTruncate && effect_.change.partitions.names.front() == "all")
      return {{.kind = Effect::Kind::kTruncate, .table = effect_.table}};
    for (const Tokens item : in.items()) clause(item);
    if (effect_.change.sets_default && std::ranges::any_of(effect_.columns, [](const ColumnChange& c) { return c.from.empty(); }))
      rewrites("a new column may have values in existing rows");
    others_.insert(others_.begin(), effect_);
    return others_;
  }

 private:
  void rewrites(std::string reason) {
    if (effect_.rewrite.empty()) effect_.rewrite = std::move(reason);
  }

  void obscures(std::string reason) {
    rewrites(std::move(reason));
    effect_.is_opaque = true;
  }

  void drop(Tokens in) {
    if (in.at({"primary"}) || in.accept_any({"index", "key", "constraint"})) {
      in.accept("if exists");
      effect_.change.drops_index = true;
      if (lower_case(in.take().text) != "primary") return;
      effect_.change.drops_primary_key = true;
      return rewrites("its key changed");
    }
    if (in.at({"foreign", "check", "period for"})) return;
    in.accept("column");
    in.accept("if exists");
    effect_.columns.push_back({.from = take_name(in)});
  }

  void clause(Tokens in) {
    if (in.at({"exchange partition", "convert partition", "convert table"})) return move_partition(in);
    if (in.at({"add system versioning", "drop system versioning"})) return obscures("its versioning changed");
    if (in.accept("add")) return add(in);
    if (in.accept("drop")) return drop(in);
    if (in.at({"modify", "change", "rename column"})) return change_column(in);
    if (in.at({"rename index", "rename key"})) return;
    if (in.accept("rename")) {
      in.accept_any({"to", "as", "="});
      others_.push_back({.kind = Effect::Kind::kRename, .table = effect_.table, .new_name = take_table(in, database_)});
      return;
    }
    if (!in.accept("alter")) return options(in);
    effect_.change.sets_default = effect_.change.sets_default || in.has({"set default", "drop default"});
    effect_.change.adds_constraint = effect_.change.adds_constraint || in.has({"enforced"});
  }

  void options(Tokens in) {
    effect_.change.converts = in.accept("convert to") || effect_.change.converts;
    parse_table_options(in, effect_.change);
    if (in.skip_past("engine")) {
      in.accept("=");
      if (lower_case(in.take().text) != "innodb") obscures("its engine changed");
    } else if (!in.empty() && !in.at({"algorithm", "lock", "force", "comment", "auto_increment", "row_format", "key_block_size", "default",
                                      "character set", "charset", "collate", "enable keys", "disable keys", "encryption", "compression",
                                      "tablespace", "stats_persistent", "stats_auto_recalc", "stats_sample_pages"})) {
      obscures("ALTER TABLE ... " + in.take().text + " can change its rows");
    }
  }

  void move_partition(Tokens in) {
    obscures("a partition was exchanged with a table");
    const auto kind = in.at({"convert table"}) ? Effect::Kind::kDrop : Effect::Kind::kAlter;
    if (in.skip_past("table"))
      others_.push_back({.kind = kind, .table = take_table(in, database_), .rewrite = effect_.rewrite, .is_opaque = true});
  }

  // Names are compared without ASCII case only.
  std::string take_name(Tokens& in) {
    std::string name = in.take().text;
    if (std::ranges::any_of(name, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
      obscures("the column " + name + " cannot be traced");
    return name;
  }

  void add(Tokens in) {
    in.accept("column");
    if (in.accept("if not exists")) return obscures("ADD COLUMN IF NOT EXISTS cannot be traced");
    for (Tokens item : in.at({"("}) ? in.take_group().items() : std::vector{in}) {
      if (parse_constraint(item, effect_.change)) continue;
      const std::string name = take_name(item);
      add_column_change({.to = name, .definition = parse_column(name, item, effect_.sql_mode)}, effect_.columns, effect_.change);
    }
    if (std::ranges::any_of(effect_.change.added_indexes, &UniqueIndex::is_primary)) rewrites("its key changed");
  }

  void change_column(Tokens in) {
    const bool keeps_name = in.at({"modify"});
    in.take();
    in.accept("column");
    if (in.accept("if exists") && !keeps_name) obscures("a conditional rename of a column cannot be traced");
    ColumnChange change{.from = take_name(in)};
    const bool keeps_type = in.accept("to");
    change.to = keeps_name ? change.from : take_name(in);
    if (!keeps_type) change.definition = parse_column(change.to, in, effect_.sql_mode);
    if (change.definition && change.definition->is_primary) rewrites("its key changed");
    add_column_change(std::move(change), effect_.columns, effect_.change);
  }

  Effect effect_;
  std::vector<Effect> others_;
  std::string_view database_;
};

void skip_lock_wait(Tokens& in) {
  if (!in.accept("nowait") && in.accept("wait")) in.take();
}

std::vector<Effect> index_effects(Tokens in, std::string_view database, bool drops) {
  const bool is_unique = in.at({"unique"});
  const bool is_primary = in.accept("index") && lower_case(in.peek().text) == "primary";
  if (!in.skip_past("on")) return {};
  Effect effect{.table = take_table(in, database),
                .change = {.drops_primary_key = is_primary, .drops_index = drops, .adds_constraint = is_unique},
                .rewrite = is_primary ? "its key changed" : ""};
  if (is_unique) effect.change.added_indexes = {parse_unique_index(in)};
  return {effect};
}

// `in` follows the word TRIGGER.
Effect trigger_effect(Effect::Kind kind, Tokens in, std::string_view database) {
  in.accept_any({"if exists", "if not exists"});
  const TableName trigger = take_table(in, database);
  Effect effect{.kind = kind, .is_by_tool = trigger.table.starts_with("pt_osc_"), .trigger = trigger.table};
  if (in.skip_past("on")) effect.table = take_table(in, trigger.database);
  return effect;
}

void read_definitions(Tokens in, Effect& effect) {
  for (Tokens item : in.take_group().items()) {
    if (parse_constraint(item, effect.change)) continue;
    const std::string name = item.take().text;
    add_column_change({.to = name, .definition = parse_column(name, item, effect.sql_mode)}, effect.definitions, effect.change);
  }
  parse_table_options(in.before("partition by"), effect.change);
  effect.is_opaque = in.has({"system versioning"});
  if (in.skip_to("partition by")) effect.change.partitions = parse_partition_change(in);
}

std::vector<Effect> create_effects(Tokens in, std::string_view database, std::uint64_t sql_mode) {
  const bool replaces = in.accept("or replace");
  if (replaces && in.accept_any({"database", "schema"}))
    return {{.kind = Effect::Kind::kDropDatabase, .table = {.database = in.take().text}}};
  if (in.at({"index", "unique", "fulltext", "spatial", "vector"})) return index_effects(in, database, replaces);
  if (in.at({"definer", "trigger"}) && in.skip_past("trigger")) {
    const Effect created = trigger_effect(Effect::Kind::kCreateTrigger, in, database);
    return replaces ? std::vector{Effect{.kind = Effect::Kind::kDropTrigger}, created} : std::vector{created};
  }
  if (!in.accept("table")) return {};
  const bool may_exist = in.accept("if not exists");
  Effect effect{.kind = Effect::Kind::kCreate,
                .table = take_table(in, database),
                .like = in.accept_any({"like", "( like"}) ? take_table(in, database) : TableName{},
                .rewrite = in.has_nested("select") || in.has({"table", "values row", "as values"}) ? "it was created with rows" : "",
                .may_exist = may_exist,
                .sql_mode = sql_mode};
  read_definitions(in, effect);
  return {effect};
}

std::vector<Effect> drop_effects(Tokens in, std::string_view database) {
  if (in.at({"index"})) return index_effects(in, database, /*drops=*/true);
  if (in.accept("trigger")) return {trigger_effect(Effect::Kind::kDropTrigger, in, database)};
  const bool is_database = in.accept_any({"database", "schema"});
  if (!is_database && !in.accept_any({"table", "tables", "sequence", "view"})) return {};
  in.accept("if exists");
  if (is_database) return {{.kind = Effect::Kind::kDropDatabase, .table = {.database = in.take().text}}};
  std::vector<Effect> effects;
  for (Tokens item : in.items()) effects.push_back({.kind = Effect::Kind::kDrop, .table = take_table(item, database)});
  return effects;
}

std::vector<Effect> rename_effects(Tokens in, std::string_view database) {
  if (!in.accept_any({"table", "tables"})) return {};
  in.accept("if exists");
  std::vector<Effect> effects;
  for (Tokens item : in.items()) {
    effects.push_back({.kind = Effect::Kind::kRename, .table = take_table(item, database)});
    item.skip_past("to");
    effects.back().new_name = take_table(item, database);
  }
  std::set<TableName> taken;
  for (auto effect = effects.rbegin(); effect != effects.rend(); ++effect) {
    effect->is_replaced = taken.contains(effect->table);
    taken.insert(effect->new_name);
  }
  std::set<TableName> freed;
  for (Effect& effect : effects) {
    effect.replaces = freed.contains(effect.new_name);
    freed.insert(effect.table);
  }
  return effects;
}

// OPTIMIZE and REPAIR rebuild their tables.
std::vector<Effect> rebuild_effects(Tokens in, std::string_view database) {
  const std::string rewrite = in.at({"repair"}) ? "REPAIR TABLE can remove rows" : "";
  in.take();
  if (!in.accept_any({"table", "tables"})) return {};
  std::vector<Effect> effects;
  for (Tokens item : in.items()) effects.push_back({.table = take_table(item, database), .rewrite = rewrite});
  return effects;
}

// The table is named only if the statement has a single target.
Effect write_effect(Tokens in, std::string_view database) {
  Effect effect{.kind = Effect::Kind::kWrite, .named = named_tables(in, database)};
  if (effect.named.written.size() == 1) effect.table = effect.named.written.front();
  // Amazon RDS logs its heartbeat as a statement. The server allows no triggers in this database.
  if (effect.table.database == "mysql" && effect.table.table.starts_with("rds_")) effect.databases = {"mysql"};
  return effect;
}

std::vector<Effect> parse_effects(Tokens in, std::string_view database, std::uint64_t sql_mode) {
  while (in.accept("set statement")) in.skip_past("for");
  if (in.accept("create")) return create_effects(in, database, sql_mode);
  if (in.accept("drop")) return drop_effects(in, database);
  if (in.accept("rename")) return rename_effects(in, database);
  if (in.accept_any({"truncate table", "truncate"})) return {{.kind = Effect::Kind::kTruncate, .table = take_table(in, database)}};
  if (in.accept("alter")) {
    const bool ignores_errors = in.accept_any({"online ignore", "ignore"});
    if (!in.accept_any({"online table", "table"})) return {};
    in.accept("if exists");
    AlterParser parser(take_table(in, database), database, sql_mode);
    skip_lock_wait(in);
    return parser.parse(in, ignores_errors);
  }
  if (in.at({"optimize", "repair"})) return rebuild_effects(in, database);
  if (in.empty() ||
      in.at({"grant", "revoke", "flush", "analyze table", "analyze tables", "set", "install", "uninstall", "savepoint", "release"}))
    return {};
  return {write_effect(in, database)};
}

}  // namespace

bool Effect::is_inert() const {
  return columns.empty() && rewrite.empty() && change.collation.empty() && !change.adds_constraint &&
         change.partitions.kind == PartitionChange::Kind::kNone && !change.sets_default && !change.drops_index;
}

std::vector<Effect> effects_of(std::string_view statement, std::string_view database, std::uint64_t sql_mode) {
  const std::vector<Token> tokens = sql::tokenize(statement, sql::Syntax::mysql_statement(sql_mode), kStatementTokensMax);
  const Tokens in(tokens);
  if (tokens.size() == kStatementTokensMax) {
    Effect effect = write_effect(in, database);
    effect.named.is_complete = false;
    return {effect};
  }
  std::vector<Effect> effects = parse_effects(in, database, sql_mode);
  if (effects.empty()) return effects;
  Effect& first = effects.front();
  if (first.kind == Effect::Kind::kAlter) first.statement = statement;
  if (first.kind == Effect::Kind::kAlter || first.kind == Effect::Kind::kCreate) first.keys = key_changes(in, first.table);
  if (effects.back().kind == Effect::Kind::kRename) effects.back().is_by_tool = statement.find("/* gh-ost */") != std::string_view::npos;
  return effects;
}

}  // namespace sluice::mysql_cdc
