// SPDX-License-Identifier: Apache-2.0
// Mirrors tables into a SQLite file; see docs/tutorials/mirror-sink.md. The bundled sqlite_sink derives from this target.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <memory>
#include <variant>

#include <sluice/mirror/codes.hpp>
#include <sluice/mirror/table_target.hpp>

namespace sqlite_mirror {

using namespace sluice;
using namespace sluice::mirror;

using Value = std::variant<std::nullptr_t, std::string, std::int64_t, double, std::vector<unsigned char>>;

inline std::string quote(std::string_view name) {
  std::string out = "`";
  for (const char c : name) out.append(c == '`' ? 2 : 1, c);
  return out + '`';
}

inline void add(std::string& list, const std::string& item, std::string_view separator = ", ") {
  list.append(list.empty() ? "" : separator).append(item);
}

inline std::string text_of(sqlite3_stmt* row, int column) {
  const auto* const data = static_cast<const char*>(sqlite3_column_blob(row, column));
  return {data, data + sqlite3_column_bytes(row, column)};
}

inline constexpr Code kCodes[] = {{"sqlite.error", CodeKind::kRetry, "SQLite has refused a statement. The message gives its reason."}};

// One connection. One thread at a time.
class Database {
 public:
  using Statement = std::shared_ptr<sqlite3_stmt>;

  explicit Database(std::string path, int flags = SQLITE_OPEN_CREATE) : path_(std::move(path)) {
    sqlite3* database = nullptr;
    const int result = sqlite3_open_v2(path_.c_str(), &database, flags | SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
    database_.reset(database);
    check(result);
    sqlite3_busy_timeout(database, 900);
  }

  [[nodiscard]] sqlite3* handle() const { return database_.get(); }

  // A TransientError holds one table. A ConnectorError, as for a full disk or a locked file, makes all tables wait.
  void check(int result) const {
    if (result == SQLITE_OK || result == SQLITE_DONE) return;
    const bool concerns_table =
        result == SQLITE_ERROR || result == SQLITE_CONSTRAINT || result == SQLITE_MISMATCH || result == SQLITE_TOOBIG;
    if (concerns_table) throw TransientError("sqlite.error", sqlite3_errmsg(database_.get()));
    throw ConnectorError("sqlite.error", path_ + ": " + sqlite3_errmsg(database_.get()));
  }

  [[nodiscard]] Statement prepare(const std::string& sql) {
    if (const auto known = statements_.find(sql); known != statements_.end()) return known->second;
    if (statements_.size() == 256) statements_.clear();
    sqlite3_stmt* statement = nullptr;
    check(sqlite3_prepare_v2(handle(), sql.c_str(), -1, &statement, nullptr));
    return statements_[sql] = Statement(statement, sqlite3_finalize);
  }

  // The value must live until the statement has run.
  [[nodiscard]] static int bind(sqlite3_stmt* statement, int at, const Value& value) {
    if (const auto* text = std::get_if<std::string>(&value))
      return sqlite3_bind_text64(statement, at, text->data(), text->size(), SQLITE_STATIC, SQLITE_UTF8);
    if (const auto* integer = std::get_if<std::int64_t>(&value)) return sqlite3_bind_int64(statement, at, *integer);
    if (const auto* number = std::get_if<double>(&value)) return sqlite3_bind_double(statement, at, *number);
    const auto* bytes = std::get_if<std::vector<unsigned char>>(&value);
    if (bytes == nullptr) return sqlite3_bind_null(statement, at);
    if (bytes->empty()) return sqlite3_bind_zeroblob(statement, at, 0);
    return sqlite3_bind_blob64(statement, at, bytes->data(), bytes->size(), SQLITE_STATIC);
  }

  void run(const std::string& sql, const std::vector<Value>& values = {}, const std::function<void(sqlite3_stmt*)>& on_row = {}) {
    const Statement statement = prepare(sql);
    const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_reset)> running(statement.get(), sqlite3_reset);
    for (int i = 0; const Value& value : values) check(bind(statement.get(), ++i, value));
    int result = SQLITE_ROW;
    while ((result = sqlite3_step(statement.get())) == SQLITE_ROW) {
      if (on_row) on_row(statement.get());
    }
    check(result);
  }

 private:
  std::string path_;
  std::unique_ptr<sqlite3, decltype(&sqlite3_close_v2)> database_{nullptr, sqlite3_close_v2};
  std::map<std::string, Statement> statements_;
};

class SqliteTarget : public TableTarget, public Database {
 public:
  explicit SqliteTarget(Database database) : Database(std::move(database)) {}

  [[nodiscard]] Atomicity atomicity() const override { return Atomicity::kTransaction; }
  void begin() override { run("BEGIN IMMEDIATE"); }
  void commit() override { run("COMMIT"); }
  void rollback() override {
    if (sqlite3_get_autocommit(handle()) == 0) run("ROLLBACK");
  }

  // SQLite ignores the case of names, so the engine must see `Orders` and `orders` as one target.
  std::string name_of(const SourceName& source) override {
    std::string name(source.schema == "public" ? "" : source.schema);
    add(name, std::string(source.table), ".");
    for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    return name;
  }

  std::optional<TableFacts> inspect(const std::string& table) override {
    std::vector<std::string> columns;
    std::vector<std::string> key;
    run("SELECT name, pk FROM pragma_table_info(?)", {table}, [&](sqlite3_stmt* row) {
      columns.push_back(text_of(row, 0));
      if (sqlite3_column_int(row, 1) > 0) key.push_back(columns.back());
    });
    return columns.empty() ? std::nullopt : std::optional(TableFacts{.columns = columns, .key = key});
  }

  void create(const Table& table) override {
    std::string columns;
    std::string key;
    for (const TableColumn& column : table.columns) {
      add(columns, quote(column.name) + ' ' + sql_type(column.type));
    }
    for (const std::string& name : key_names(table.columns)) add(key, quote(name));
    run("CREATE TABLE " + quote(table.name) + " (" + columns + (key.empty() ? ")" : ", PRIMARY KEY (" + key + "))"));
  }

  void alter(const Table& table, const ColumnChange& change) override {
    const std::string start = "ALTER TABLE " + quote(table.name);
    const std::string before = quote(change.before.name);
    const std::string after = quote(change.after.name);
    if (change.kind == ColumnChange::Kind::kAdd) return run(start + " ADD COLUMN " + after + ' ' + sql_type(change.after.type));
    if (change.kind == ColumnChange::Kind::kDrop) return run(start + " DROP COLUMN " + before);
    if (change.kind == ColumnChange::Kind::kRename) return run(start + " RENAME COLUMN " + before + " TO " + after);
    if (sql_type(change.before.type) == sql_type(change.after.type)) return;
    throw TransientError(std::string(kValuesLost), "SQLite cannot change the type of column " + after);
  }

  void rename(const Table& from, const std::string& to) override { run("ALTER TABLE " + quote(from.name) + " RENAME TO " + quote(to)); }
  void drop(const Table& staging) override { run("DROP TABLE IF EXISTS " + quote(staging.name)); }

  void publish(const Table& staging, bool redefines) override {
    const std::string live = quote(staging.staging_for);
    run((redefines ? "DROP TABLE IF EXISTS " : "DELETE FROM ") + live);
    if (redefines) create({.name = staging.staging_for, .columns = staging.columns});
    std::string columns;
    for (const TableColumn& column : staging.columns) add(columns, quote(column.name));
    run("INSERT INTO " + live + " (" + columns + ") SELECT " + columns + " FROM " + quote(staging.name));
  }

  void write(const Table& table, const RowOperation& operation) override {
    const std::string name = quote(table.name);
    if (operation.kind == RowOperation::Kind::kClear) return run("DELETE FROM " + name);
    std::vector<Value> values;
    std::string columns;
    std::string marks;
    for (const Field& field : operation.kind == RowOperation::Kind::kDelete ? std::span<const Field>() : operation.values) {
      values.push_back(to_sql(table, field));
      add(columns, quote(field.name));
      add(marks, '?' + std::to_string(values.size()));
    }
    const std::string set = " SET (" + columns + ") = (" + marks + ')';
    if (operation.kind == RowOperation::Kind::kPut) {
      std::string key;
      for (const Field& field : operation.key) add(key, quote(field.name));
      const std::string upsert = key.empty() ? "" : " ON CONFLICT (" + key + ") DO UPDATE" + set;
      return run("INSERT INTO " + name + " (" + columns + ") VALUES (" + marks + ')' + upsert, values);
    }
    if (operation.key.empty()) values.emplace_back(std::string(operation.row_id));
    const std::string where = " WHERE " + (operation.key.empty() ? "_rowid_ = ?" : matching(table, operation.key, values));
    run(operation.kind == RowOperation::Kind::kDelete ? "DELETE FROM " + name + where : "UPDATE " + name + set + where, values);
    if (operation.must_exist && sqlite3_changes(handle()) == 0) report_incomplete(table.name, "an updated row is missing");
  }

  RowPage read(const Table& table, const RowQuery& query) override {
    std::map<std::int64_t, std::string> found;  // by rowid
    const std::vector<Field> any_row;
    for (const std::vector<Field>& match : query.matches.empty() ? std::span(&any_row, 1) : query.matches) {
      std::vector<Value> values;
      std::string where = matching(table, match, values);
      if (!query.cursor.empty()) values.emplace_back(std::string(query.cursor));
      where += (query.cursor.empty() ? "" : " AND _rowid_ > ?") + (" ORDER BY _rowid_ LIMIT " + std::to_string(query.limit));
      run("SELECT _rowid_, * FROM " + quote(table.name) + " WHERE " + where, values, [&](sqlite3_stmt* row) {
        std::string& json = found[sqlite3_column_int64(row, 0)] = "";
        for (int i = 1; i < sqlite3_column_count(row); ++i) {
          append_json_string(sqlite3_column_name(row, i), json += i == 1 ? '{' : ',');
          append_value(table, row, i, json += ':');
        }
      });
    }
    RowPage page;
    for (const auto& [id, json] : found) {
      if (page.rows.size() < query.limit) page.rows.push_back({.id = std::to_string(id), .values = json + '}'});
    }
    if (page.rows.size() == query.limit) page.cursor = page.rows.back().id;
    return page;
  }

  std::optional<std::string> read_state(const std::string& key) override {
    std::optional<std::string> value;
    if (!inspect("sluice_state")) return value;
    run("SELECT value FROM sluice_state WHERE key = ?", {key}, [&](sqlite3_stmt* row) { value = text_of(row, 0); });
    return value;
  }

  void write_state(const std::string& key, const std::optional<std::string>& value) override {
    run("CREATE TABLE IF NOT EXISTS sluice_state (key TEXT PRIMARY KEY, value TEXT)");
    value ? run("REPLACE INTO sluice_state VALUES (?, ?)", {key, *value}) : run("DELETE FROM sluice_state WHERE key = ?", {key});
  }

 protected:
  virtual std::string sql_type(const Type& type) {
    if (type.kind == TypeKind::kBool) return "BOOLEAN";
    if (type.kind == TypeKind::kInt16 || type.kind == TypeKind::kInt32 || type.kind == TypeKind::kInt64) return "INT";
    if (type.kind == TypeKind::kFloat || type.kind == TypeKind::kDouble) return "REAL";
    if (type.kind == TypeKind::kBinary) return "BLOB";
    return "TEXT";
  }

  // SQLite turns text into an integer by itself. Events spell bytes as \x00ff.
  virtual Value to_sql(const Table& table, const Field& field) {
    const auto column = std::ranges::find(table.columns, field.name, &TableColumn::name);
    const std::string type = column == table.columns.end() ? "" : sql_type(column->type);
    std::string text(field.value.text());
    if (field.value.is_null()) return nullptr;
    if (const auto flag = field.value.as_bool()) return *flag ? "1" : "0";
    if (field.value.kind() == JsonKind::kArray || field.value.kind() == JsonKind::kObject) field.value.append_json(text);
    if (double number = 0; type == "REAL" && field.value.kind() == JsonKind::kNumber) {
      if (std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc()) return number;
    }
    if (type != "BLOB" || !text.starts_with("\\x")) return text;
    std::vector<unsigned char> bytes(text.size() / 2 - 1);
    for (std::size_t i = 0; i < bytes.size(); ++i) std::from_chars(&text[2 * i + 2], &text[2 * i + 4], bytes[i], 16);
    return bytes;
  }

  // The inverse of to_sql.
  virtual void append_value(const Table& /*table*/, sqlite3_stmt* row, int column, std::string& out) {
    const char* const declared = sqlite3_column_decltype(row, column);
    const int type = sqlite3_column_type(row, column);
    if (type == SQLITE_TEXT) return append_json_string(text_of(row, column), out);
    if (type == SQLITE_NULL) {
      out += "null";
    } else if (type == SQLITE_FLOAT) {
      std::array<char, 32> digits{};
      out.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), sqlite3_column_double(row, column)).ptr);
    } else if (type == SQLITE_BLOB) {
      constexpr std::string_view kDigits = "0123456789abcdef";
      std::string text = "\\x";
      for (const char byte : text_of(row, column))
        text += {kDigits[static_cast<unsigned char>(byte) / 16U], kDigits[static_cast<unsigned char>(byte) % 16U]};
      append_json_string(text, out);
    } else if (declared != nullptr && std::string_view(declared) == "BOOLEAN") {
      out += sqlite3_column_int(row, column) != 0 ? "true" : "false";
    } else {
      out += text_of(row, column);
    }
  }

 private:
  std::string matching(const Table& table, std::span<const Field> fields, std::vector<Value>& values) {
    std::string condition = "1";
    for (const Field& field : fields) {
      add(condition, quote(field.name) + " IS ?", " AND ");
      values.push_back(to_sql(table, field));
    }
    return condition;
  }
};

}  // namespace sqlite_mirror
