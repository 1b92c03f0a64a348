// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

// The tutorial's target, with values that SQLite can compare and add. The other modes use its transactions and its state.
class Target final : public sqlite_mirror::SqliteTarget {
 public:
  Target(Database database, const std::string& table_template)
      : SqliteTarget(std::move(database)), names_("/table", table_template, {.literal_braces = true}) {}

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  // The table of a plain row. Throws RecordError.
  [[nodiscard]] std::string table_of(const Batch& batch, const Record& record);
  [[nodiscard]] bool names_use_content() const { return names_.uses_content(); }
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;
  void create(const mirror::Table& table) override;
  // Deletes a connector's state. The last connector also drops the state table.
  void forget(std::string_view connector);
  // Runs `work` in a transaction.
  void transact(const std::function<void()>& work);

 protected:
  std::string sql_type(const Type& type) override;
  Value to_sql(const mirror::Table& table, const mirror::Field& field) override;
  void append_value(const mirror::Table& table, sqlite3_stmt* row, int column, std::string& out) override;

 private:
  NameTemplate names_;
  JsonDocument list_;
};

}  // namespace sluice::sqlite
