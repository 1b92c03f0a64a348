// SPDX-License-Identifier: Apache-2.0
#include "load.hpp"

#include <filesystem>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sqlite/types.hpp"

namespace sluice::sqlite {
namespace {

using sql::LoadMode;

constexpr const char* kPublished = "published";

std::uint64_t count_rows(Database& database, const std::string& table, bool exact) {
  const std::string query = exact ? "SELECT count(*) FROM " + quote(table) : "SELECT 1 FROM " + quote(table) + " LIMIT 1";
  return static_cast<std::uint64_t>(select_integer(database, query));
}

// SQLite would refuse the statement again, unlike one that has met a lock or a full disk.
void refuse_if_rejected(const std::function<void()>& work) {
  try {
    work();
  } catch (const TransientError& error) {
    const std::string text = error.what();
    sql::refuse_load(text, text.find("constraint failed") == std::string::npos ? "" : sql::kBadRowsHint);
  }
}

std::string count_tables(Target& target, const std::string& step, JsonValue tables) {
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("tables").begin_array();
  for (const JsonValue table : tables) {
    const std::string topic = to_topic_name(table["topic"].text());
    const std::string name = target.name_of({.stream = table["stream"].text(),
                                             .topic = topic,
                                             .database = table["database"].text(),
                                             .schema = table["schema"].text(),
                                             .table = table["name"].text()});
    const bool exists = target.inspect(name).has_value();
    if (exists && step == "truncate") target.run("DELETE FROM " + quote(name));
    json.begin_object().key("name").string(name).key("rows");
    (exists ? json.number(count_rows(target, name, step == "count")) : json.null()).end_object();
  }
  json.end_array().end_object();
  return response;
}

}  // namespace

std::vector<std::string> Load::table_names() {
  std::vector<std::string> names;
  target_.run("SELECT name FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'", {},
              [&](sqlite3_stmt* row) { names.push_back(text_of(row, 0)); });
  return names;
}

sql::LoadedTable Load::describe(bool is_named) {
  if (sql::lower_case(table_).starts_with("sqlite_") || sql::lower_case(table_).starts_with("sluice_"))
    sql::refuse_load("the table name " + table_ + " is reserved", "Choose another with --table.");
  const Definition table = read_definition(target_, sql::matching_table_name(table_names(), table_, is_named));
  sql::LoadedTable described{.name = table.name,
                             .exists = table.exists(),
                             .has_rows = table.exists() && count_rows(target_, table.name, /*exact=*/false) > 0,
                             .is_ours = table.is_ours,
                             .key = table.key};
  for (const Column& column : table.columns) {
    if (column.name.starts_with(values::kOriginalPrefix)) continue;
    const bool is_rowid = table.key == std::vector{column.name} && sql::same_ignoring_case(column.declared, "integer");
    described.columns.push_back({.name = column.name,
                                 .type = type_of_declared(column.declared),
                                 .native = column.declared,
                                 .required = column.not_null && column.default_sql.empty() && !is_rowid && !column.generated,
                                 .generated = column.generated,
                                 .widens = table.is_ours,
                                 .is_untyped = table.is_ours && column.declared.empty()});
  }
  if (load_.ledger.lists_others) described.neighbours = table_names();
  if (load_.ledger.entries_max > 0 && target_.inspect(sql::kLedgerTable)) described.known = ledger(table.name).export_entries(load_.ledger);
  return described;
}

sql::TableRelations Load::relations(bool is_named) {
  const std::string name = sql::matching_table_name(table_names(), table_, is_named);
  if (!target_.inspect(name)) return {};
  sql::TableRelations found{.id = sql::lower_case(name)};
  target_.run("SELECT `table` FROM pragma_foreign_key_list(?)", {name},
              [&](sqlite3_stmt* row) { found.parents.push_back(sql::lower_case(text_of(row, 0))); });
  return found;
}

sql::UntypedColumns Load::inspect_untyped(const std::string& table, const std::vector<std::string>& columns) {
  return {.may_alter = true, .kept = sql::ValueSearch{ledger(table).select, quote(table)}.filled(columns)};
}

sql::FileLedger Load::ledger(const std::string& table) {
  const auto select = [this](const std::string& query) {
    sql::FileLedger::Rows rows;
    target_.run(query, {}, [&](sqlite3_stmt* row) {
      rows.emplace_back();
      for (int i = 0; i < sqlite3_column_count(row); ++i) rows.back().push_back(text_of(row, i));
    });
    return rows;
  };
  return {.name = sql::kLedgerTable,
          .target = table,
          .select = select,
          .literal = [](std::string_view text) { return sql::quote(text, '\''); },
          .system = sql::FileLedger::System::kSqlite,
          .staging = staging_};
}

void Load::record_files(const Definition& table) {
  static const Definition kLedger{.name = sql::kLedgerTable,
                                  .columns = {{.name = "table_name", .declared = "TEXT", .collation = "NOCASE"},
                                              {.name = "entry", .declared = "INTEGER"},
                                              {.name = "file_name", .declared = "TEXT"},
                                              {.name = "bytes", .declared = "INTEGER"},
                                              {.name = "row_count", .declared = "INTEGER"},
                                              {.name = "digest", .declared = "TEXT"},
                                              {.name = "loaded_at", .declared = "TEXT"},
                                              {.name = "details", .declared = "TEXT"}},
                                  .key = {"table_name", "entry"}};
  if (load_.ledger.has_files) {
    create_private_table(target_, kLedger, /*is_shared=*/true);
  } else if (!load_.starts_empty() || !target_.inspect(kLedger.name)) {
    return;
  }
  for (const std::string& statement : ledger(table_).statements(load_.ledger, load_.starts_empty() || !table.exists()))
    target_.run(statement);
}

bool Load::chooses_type(const Definition& table, const sql::LoadColumn& column) const {
  const Column* const existing = table.find(column.name);
  return existing == nullptr || (table.is_ours && (column.retype || (column.is_new && existing->declared.empty())));
}

Definition Load::staging_definition(const Definition& table) const {
  Definition staged{.name = staging_};
  if (!table.exists() || load_.mode == LoadMode::kUpsert) staged.key = load_.key;
  for (const sql::LoadColumn& column : load_.columns) {
    if (const Column* const other = staged.find(column.name)) {
      sql::refuse_load(
          fmt::format("the columns {} and {} have the same name in SQLite, which ignores case", quote(other->name), quote(column.name)),
          "Pass --snake-case, or rename one.");
    }
    staged.columns.push_back(chooses_type(table, column) ? Column{.name = column.name, .declared = declared_type(column.type)}
                                                         : *table.find(column.name));
    if (has_name(staged.key, column.name)) staged.columns.back().collation = collation_of(target_, table_, column.name);
  }
  for (const sql::LoadColumn& column : load_.columns) {
    const Column* const originals = table.find(values::original_column(column.name));
    if (originals != nullptr && staged.find(originals->name) == nullptr) staged.columns.push_back(*originals);
  }
  return staged;
}

bool Load::begin(bool /*has_siblings*/) {
  const bool stages = !load_.direct && load_.has_plan();
  refuse_if_rejected([&] {
    target_.transact([&] {
      for (const std::string& name : table_names()) {
        if (!sql::is_abandoned_staging(name, connector_)) continue;
        target_.drop({.name = name});
        const std::string id = name.substr(sql::kStagingPrefix.size());
        if (target_.inspect("sluice_state")) target_.run("DELETE FROM sluice_state WHERE key GLOB 'copy*_' || ? || ':*'", {id});
      }
      if (!stages || status("") != sql::LoadState::kNone) return;
      create_private_table(target_, staging_definition(read_definition(target_, table_)));
      target_.write_state(state_key_, "0");
    });
  });
  return stages;
}

sql::LoadState Load::status(std::string_view /*token*/) {
  const std::optional<std::string> state = target_.read_state(state_key_);
  if (state == kPublished) return sql::LoadState::kPublished;
  return state && target_.inspect(staging_) ? sql::LoadState::kStaged : sql::LoadState::kNone;
}

WriteRules Load::start() {
  if (load_.direct) target_.begin();
  Definition table = read_definition(target_, table_);
  Definition staged = staging_definition(table);
  WriteRules rules{.table = load_.direct ? table_ : staging_,
                   .shown = table_,
                   .upserts = load_.mode == LoadMode::kUpsert,
                   .key = staged.key,
                   .is_load = true,
                   .has_users_types = table.exists() && !table.is_ours};
  // A row that is appended to a table with an earlier load's key must not get a made-up one.
  if (rules.key.empty() && table.is_ours) rules.key = table.key;
  for (const sql::LoadColumn& column : load_.columns) {
    if (chooses_type(table, column)) rules.new_columns.push_back(column.name);
  }
  if (!load_.direct) return rules;
  refuse_if_rejected([&] {
    target_.write_state(state_key_, "0");
    check_may_fill(table);
    checked_tables_ = {table_};
    earlier_orphans_ = count_orphans();
    record_files(table);
    staged.name = table_;
    if (!table.exists()) return staged.exists() ? create_table(target_, staged) : void();
    if (load_.mode == LoadMode::kReplace) empty_tables({this});
    adapt_columns(table, staged);
    if (rules.upserts && rules.key != table.key)
      target_.run(fmt::format("CREATE INDEX {} ON {} ({})", quote(staging_), quote(table_), name_list(rules.key)));
  });
  return rules;
}

std::uint64_t Load::written_rows() {
  const std::string state = target_.read_state(state_key_).value_or(kPublished);
  if (state == kPublished || (!load_.direct && !target_.inspect(staging_)))
    sql::refuse_load("the load's staged rows are gone from the database", "Run the command again.");
  return compare::integer_argument<std::uint64_t>(state, state_key_);
}

void Load::add_rows(std::uint64_t rows) {
  target_.write_state(state_key_, std::to_string(written_rows() + rows));
}

std::map<std::string, std::int64_t> Load::count_orphans() {
  std::map<std::string, std::int64_t> orphans;
  target_.run("SELECT s.name, k.`table` FROM sqlite_schema s, pragma_foreign_key_list(s.name) k WHERE s.type = 'table'", {},
              [&](sqlite3_stmt* row) {
                if (has_name(checked_tables_, text_of(row, 0)) || has_name(checked_tables_, text_of(row, 1))) orphans[text_of(row, 0)] = 0;
              });
  for (auto& [name, count] : orphans) {
    try {
      count = select_integer(target_, "SELECT count(*) FROM pragma_foreign_key_check(?)", {name});
    } catch (const TransientError&) {
      count = 0;  // SQLite cannot check a key whose parent has no unique index
    }
  }
  return orphans;
}

// With SQLite's own enforcement, a replace would cascade into other tables.
void Load::refuse_new_orphans(const char* hint) {
  for (const auto& [name, count] : count_orphans()) {
    if (count <= earlier_orphans_[name]) continue;
    sql::refuse_load(fmt::format("the load would violate a foreign key of table {}", name), hint);
  }
}

void Load::check_may_fill(const Definition& table) {
  if (load_.mode == LoadMode::kCreate && table.exists() && count_rows(target_, table_, /*exact=*/false) > 0)
    sql::refuse_filled_table(table_);
}

void Load::empty_tables(const std::vector<Load*>& loads) {
  for (const Load* const each : loads) target_.run("DELETE FROM " + quote(each->table_));
  // A new row could get the key of an old one, and with it that row's children.
  refuse_new_orphans("Pass --upsert in place of --replace.");
}

void Load::adapt_columns(Definition& table, const Definition& staged) {
  bool is_retyped = false;
  for (const Column& column : staged.columns) {
    Column* const existing = table.find(column.name);
    if (existing == nullptr) {
      add_column(target_, table, column);
    } else if (existing->declared != column.declared) {
      const bool widens = existing->declared == "INTEGER" && column.declared == "NUMERIC";
      const bool settles = existing->declared.empty();
      if (!table.is_ours || column.declared.empty() || (!widens && !settles && !load_.retype))
        sql::refuse_load(fmt::format("the type of column {} has changed during the load", quote(column.name)), "Run the command again.");
      if (settles) sql::ValueSearch{ledger(table_).select, quote(table_)}.check_empty(column.name);
      if (settles && column.declared != "TEXT")
        target_.run(fmt::format("UPDATE {0} SET {1} = NULL WHERE {1} = ''", quote(table_), quote(column.name)));
      existing->declared = column.declared;
      is_retyped = true;
    }
  }
  if (is_retyped) rebuild_table(target_, table);
}

// An upsert needs no unique index, because SQLite makes a temporary one for a join.
void Load::move_rows(const Definition& table, const Definition& staged) {
  std::vector<std::string> columns(staged.columns.size());
  std::ranges::transform(staged.columns, columns.begin(), &Column::name);
  const char* const policy = table.resolves_conflicts ? "OR ABORT" : "";
  std::string new_rows = quote(staging_) + " AS s";
  if (load_.mode == LoadMode::kUpsert) {
    const std::string same_key = fmt::format("({}) = ({})", name_list(load_.key, "t."), name_list(load_.key, "s."));
    target_.run(fmt::format("UPDATE {} {} AS t SET ({}) = ({}) FROM {} WHERE {}", policy, quote(table_), name_list(columns),
                            name_list(columns, "s."), new_rows, same_key));
    new_rows += fmt::format(" LEFT JOIN {} AS t ON {} WHERE t.{} IS NULL", quote(table_), same_key, quote(load_.key.front()));
  }
  target_.run(fmt::format("INSERT {} INTO {} ({}) SELECT {} FROM {}", policy, quote(table_), name_list(columns), name_list(columns, "s."),
                          new_rows));
  target_.drop({.name = staging_});
}

void Load::fill_table(bool is_staged) {
  Definition table = read_definition(target_, table_);
  if (is_staged && !table.exists()) return rename_table(target_, staging_, table_);
  Definition staged = is_staged ? read_definition(target_, staging_) : staging_definition(table);
  staged.name = table_;
  if (!table.exists()) return create_table(target_, staged);
  adapt_columns(table, staged);
  if (is_staged) move_rows(table, staged);
}

void Load::publish_in_transaction(sql::LoadGroup& group) {
  std::vector<Load*> loads = group.loads<Load>();
  std::erase_if(loads, [](Load* each) { return each->status("") == sql::LoadState::kPublished; });
  loads = sql::flattened(sql::flattened(sql::load_families(loads)));
  const std::vector<Load*> children_first(loads.rbegin(), loads.rend());
  std::vector<Load*> replaced;
  group.for_each(children_first, [&](Load& each) {
    if (const std::optional<std::uint64_t> rows = group.rows_of(each)) {
      sql::check_loaded_rows(each.written_rows(), *rows);
      if (each.load_.mode != LoadMode::kUpsert) sql::check_loaded_rows(count_rows(target_, each.staging_, /*exact=*/true), *rows);
      target_.write_state(each.state_key_, kPublished);
    }
    const Definition table = read_definition(target_, each.table_);
    each.check_may_fill(table);
    if (table.exists()) checked_tables_.push_back(each.table_);
    if (table.exists() && each.load_.mode == LoadMode::kReplace) replaced.push_back(&each);
  });
  earlier_orphans_ = count_orphans();
  group.for_each(children_first, [&](Load& each) { each.record_files(read_definition(target_, each.table_)); });
  if (!replaced.empty()) empty_tables(replaced);
  group.for_each(loads, [&](Load& each) { each.fill_table(group.rows_of(each).has_value()); });
  refuse_new_orphans();
}

void Load::publish(sql::LoadGroup& group) {
  refuse_if_rejected([&] { target_.transact([&] { publish_in_transaction(group); }); });
}

void Load::commit_direct(std::uint64_t rows, bool commits) {
  sql::check_loaded_rows(written_rows(), rows);
  if (!commits) return refuse_new_orphans();
  target_.run("DROP INDEX IF EXISTS " + quote(staging_));
  target_.write_state(state_key_, kPublished);
  target_.commit();
}

void Load::forget() {
  target_.transact([&] {
    target_.drop({.name = staging_});
    target_.forget(connector_);
  });
}

std::string act_on_load_target(const Settings& settings, Context& context, std::string_view arguments) {
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  const std::string step = compare::text_argument(request["step"], "step");
  std::error_code error;
  const std::filesystem::path path = std::filesystem::weakly_canonical(settings.path, error);
  if (step == "restore" || step == "validate") return R"({"problems":[]})";
  std::string result;
  JsonWriter json(result, JsonWriter::Text::kUnchecked);
  if (step == "identify") {
    json.begin_object().key("database").string(path.string()).end_object();
    return result;
  }
  if (!error && !std::filesystem::is_directory(path.parent_path(), error))
    throw ConnectorError(kError, fmt::format("the directory {} does not exist", path.parent_path().string()), {.hint = "Create it."});
  const bool stays_missing = step != "begin" && step != "publish_all" && !std::filesystem::exists(settings.path, error) && !error;
  Target target(open_database(stays_missing ? ":memory:" : settings.path, /*creates=*/true, context), settings.path, settings.table,
                context);
  const std::string connector(context.connector_key());
  Load load(target, settings, connector);
  if (auto response = sql::act_on_load(load, settings.load, arguments)) return *std::move(response);
  if (step == "inspect" || step == "count" || step == "truncate") return count_tables(target, step, request["tables"]);
  if (step == "columns")
    return mirror::verify_action(target, context, {.name = compare::kDescribe.name, .arguments = arguments}, /*shared=*/false);
  const bool has_state = target.inspect("sluice_state").has_value();
  if (step == "offset") {
    const std::string query = "SELECT sum(value) FROM sluice_state WHERE instr(key, ?) = 1";
    json.begin_object().key("offset").number(has_state ? select_integer(target, query, {connector + ":offset:"}) : 0).end_object();
    return result;
  }
  if (step != "supersede") compare::reject_request("there is no step " + step);
  if (const std::string prefix(request["prefix"].text()); has_state && !prefix.empty() && connector.starts_with(prefix))
    target.run("DELETE FROM sluice_state WHERE instr(key, ?) = 1 AND instr(key, ?) <> 1", {prefix, connector + ':'});
  return "{}";
}

}  // namespace sluice::sqlite
