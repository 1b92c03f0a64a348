// SPDX-License-Identifier: Apache-2.0
#include "target.hpp"

#include "cells.hpp"
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sqlite/types.hpp"
#include "tables.hpp"

namespace sluice::sqlite {
namespace {

Type described_type(const mirror::Table& table, std::string_view column) {
  const auto found = std::ranges::find(table.columns, column, &TableColumn::name);
  return found == table.columns.end() ? Type() : found->type;
}

// Empty for a database in memory.
std::string wal_path(const Database& database) {
  const char* const file = sqlite3_db_filename(database.handle(), "main");
  return file == nullptr || *file == '\0' ? "" : std::string(file) + "-wal";
}

std::string unreserved(std::string table) {
  const std::string name = sql::lower_case(table);
  if (name == "sluice_state" || name.starts_with("sluice_load_") || name.starts_with("sluice_reload_"))
    throw RecordError("record.invalid_name", "the table name " + table + " is reserved for the sink");
  return table;
}

// Whether the statement has the name as a whole word, in any case.
bool mentions_name(const std::string& statement, const std::string& name) {
  const std::string text = ' ' + sql::lower_case(statement) + ' ';
  const auto is_in_word = [](char c) { return c == '_' || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  for (std::size_t at = 0; (at = text.find(sql::lower_case(name), at + 1)) != std::string::npos;) {
    if (!is_in_word(text[at - 1]) && !is_in_word(text[at + name.size()])) return true;
  }
  return false;
}

}  // namespace

Target::Target(Database database, const std::string& path, const std::string& table_template, const Context& context)
    : SqliteTarget(std::move(database)),
      context_(context),
      file_(path),
      wal_(wal_path(*this)),
      names_("/table", table_template, {.literal_braces = true}) {}

Target::~Target() {
  if (file_.is_replaced() || wal_.is_replaced()) checkpoint_old_file();
}

std::optional<Condition> Target::check_file() {
  const std::scoped_lock lock(files_mutex_);
  if (replaced_ || (!file_.is_replaced() && !wal_.is_replaced())) return replaced_;
  const std::string& path = file_.is_replaced() ? file_.path() : wal_.path();
  replaced_ = {.code = "sqlite.file_replaced",
               .subject = file_.path(),
               .text = path + " was deleted, moved or replaced while the sink had it open",
               .hint = "The sink continues in the file that is now at its path. Restore the earlier rows if you need them."};
  context_.raise_condition(*replaced_);
  return replaced_;
}

void Target::require_same_file() {
  const std::optional<Condition> replaced = check_file();
  if (!replaced) return;
  checkpoint_old_file();
  throw ConnectorError(replaced->code, replaced->text, {.hint = replaced->hint});
}

void Target::checkpoint_old_file() noexcept {
  if (sqlite3_get_autocommit(handle()) == 0) sqlite3_exec(handle(), "ROLLBACK", nullptr, nullptr, nullptr);
  if (is_checkpointed_) return;
  is_checkpointed_ = sqlite3_wal_checkpoint_v2(handle(), nullptr, SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr) == SQLITE_OK;
}

void Target::begin() {
  require_same_file();
  SqliteTarget::begin();
  const std::scoped_lock lock(files_mutex_);
  wal_.adopt();  // only now is it certain that this connection has it open
}

void Target::commit() {
  require_same_file();
  SqliteTarget::commit();
  require_same_file();
}

std::string Target::name_of(const mirror::SourceName& source) {
  return unreserved(sql::lower_case(mirror::render_table_name(names_, source)));
}

std::string Target::table_of(const Batch& batch, const Record& record) {
  std::string name;
  names_.render(batch, record, name, std::string_view("\0", 1));
  return unreserved(std::move(name));
}

std::vector<mirror::StoredColumn> Target::stored_columns(const mirror::Table& table) {
  const Definition stored = read_definition(*this, table.name);
  std::vector<mirror::StoredColumn> columns;
  for (const Column& column : stored.columns) {
    const auto* const source = sql::find_ignoring_case(table.columns, column.name, [](const TableColumn& each) { return each.name; });
    if (source == nullptr && !table.columns.empty()) continue;
    values::Storage storage = column_storage(column.declared, source != nullptr ? source->type : Type(), /*has_database_text=*/true);
    if (storage.kind == TypeKind::kUnknown || column.name.starts_with(values::kOriginalPrefix)) continue;
    columns.push_back({.name = source != nullptr ? source->name : column.name,
                       .storage = std::move(storage),
                       .has_originals = stored.find(values::original_column(column.name)) != nullptr,
                       .must_fit = has_name(stored.key, column.name)});
  }
  return columns;
}

std::optional<std::string> Target::read_state(const std::string& key) {
  std::optional<std::string> value = SqliteTarget::read_state(key);
  // A finished copy leaves no layouts. The engine would take its tables for those of a release that stored intervals as text.
  const bool is_layout = key.starts_with("table:") && !key.ends_with(":head") && key.find(":queue:") == std::string::npos;
  if (!value && is_layout) value = R"({"native_types":true})";
  return value;
}

void Target::write_state(const std::string& key, const std::optional<std::string>& value) {
  static const Definition kState{
      .name = "sluice_state", .columns = {{.name = "key", .declared = "TEXT"}, {.name = "value", .declared = "TEXT"}}, .key = {"key"}};
  create_private_table(*this, kState, /*is_shared=*/true);
  value ? run("REPLACE INTO sluice_state VALUES (?, ?)", {key, *value}) : run("DELETE FROM sluice_state WHERE key = ?", {key});
}

void Target::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  try {
    SqliteTarget::write(table, operation);
  } catch (const TransientError&) {
    if (!table.columns.empty() || !adapt_to_fields(table.name, operation)) throw;
    SqliteTarget::write(table, operation);
  }
}

mirror::RowPage Target::read(const mirror::Table& table, const mirror::RowQuery& query) {
  return undescribed_.contains(table.name) && !inspect(table.name) ? mirror::RowPage() : SqliteTarget::read(table, query);
}

bool Target::adapt_to_fields(const std::string& table, const mirror::RowOperation& operation) {
  Definition stored = read_definition(*this, table);
  const std::size_t known = stored.columns.size();
  const bool is_untyped = stored.is_ours && std::ranges::all_of(stored.columns, &std::string::empty, &Column::declared);
  if (known == 0 ? !undescribed_.contains(table) : !is_untyped) return false;
  for (const std::span<const mirror::Field> fields : {operation.key, operation.values}) {
    for (const mirror::Field& field : fields) {
      if (stored.find(field.name) != nullptr) continue;
      Column column{.name = std::string(field.name)};
      known == 0 ? stored.columns.push_back(std::move(column)) : add_column(*this, stored, std::move(column));
    }
  }
  if (stored.columns.size() == known) return false;
  if (known > 0) return true;
  for (const mirror::Field& field : operation.key) stored.key.emplace_back(field.name);
  create_table(*this, stored);
  return true;
}

void Target::create(const mirror::Table& table) {
  if (table.columns.empty()) {
    undescribed_.insert(table.name);
    return;
  }
  if (table.staging_for.empty()) return SqliteTarget::create(table);
  Definition staging{.name = table.name, .key = key_names(table.columns)};
  for (const TableColumn& column : table.columns) staging.columns.push_back({.name = column.name, .declared = sql_type(column.type)});
  create_private_table(*this, staging);
}

// SQLite would drop the table in spite of the objects that need it, and a broken view makes every later ALTER TABLE fail.
std::string Target::remove(const mirror::Table& table) {
  std::string obstacle;
  run("SELECT type, name, sql FROM sqlite_schema s WHERE tbl_name <> ?1 COLLATE NOCASE AND (type IN ('view', 'trigger') OR type = 'table' "
      "AND EXISTS (SELECT 1 FROM pragma_foreign_key_list(s.name) WHERE \"table\" = ?1 COLLATE NOCASE))",
      {table.name}, [&](sqlite3_stmt* row) {
        if (mentions_name(text_of(row, 2), table.name)) obstacle = "the " + text_of(row, 0) + ' ' + text_of(row, 1) + " depends on it";
      });
  if (obstacle.empty()) drop(table);
  return obstacle;
}

void Target::forget(std::string_view connector) {
  if (!inspect("sluice_state")) return;
  run("DELETE FROM sluice_state WHERE instr(key, ?) = 1", {std::string(connector) + ':'});
  if (select_integer(*this, "SELECT count(*) FROM sluice_state WHERE key NOT GLOB 'table[:#]*' OR value NOT GLOB '{*'") == 0)
    run("DROP TABLE sluice_state");
}

void Target::transact(const std::function<void()>& work) {
  begin();
  try {
    work();
    commit();
  } catch (...) {
    rollback();
    throw;
  }
}

std::string Target::sql_type(const Type& type) {
  return declared_type(type);
}

Value Target::to_sql(const mirror::Table& /*table*/, const mirror::Field& field) {
  return field.typed != nullptr ? stored_value(*field.typed) : untyped_value(field.value);
}

void Target::append_value(const mirror::Table& table, sqlite3_stmt* row, int column, std::string& out) {
  const TypeKind kind = described_type(table, sqlite3_column_name(row, column)).kind;
  if (kind < TypeKind::kList || sqlite3_column_type(row, column) != SQLITE_TEXT) return append_stored(row, column, kind, out);
  const char* const declared = sqlite3_column_decltype(row, column);
  if (declared != nullptr && type_of_declared(declared).kind != TypeKind::kJson) return append_stored(row, column, kind, out);
  try {
    list_.parse(text_of(row, column)).append_json(out);
  } catch (const RecordError&) {
    append_stored(row, column, kind, out);
  }
}

}  // namespace sluice::sqlite
