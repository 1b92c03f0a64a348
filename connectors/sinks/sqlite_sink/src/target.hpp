// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <set>

#include "connectors/lib/sqlite/database.hpp"
#include "file_identity.hpp"

namespace sluice::sqlite {

// The tutorial's target, with values that SQLite can compare and add. The other modes use its transactions and its state.
class Target final : public sqlite_mirror::SqliteTarget {
 public:
  // `path` is the one that `database` was opened with. `context` outlives the target.
  Target(Database database, const std::string& path, const std::string& table_template, const Context& context);
  ~Target() override;

  // These throw ConnectorError if the file has been replaced, so that its rows do not count as delivered.
  void begin() override;
  void commit() override;
  // Returns a condition if the database or its WAL has been deleted or replaced. The first such call also raises it as a lasting one.
  [[nodiscard]] std::optional<Condition> check_file();
  // Throws ConnectorError if check_file() finds a replacement.
  void require_same_file();
  // Call it after a replacement. SQLite does not checkpoint a moved file when it closes it, so that file would lack its last rows, and its
  // successor would get its WAL.
  void checkpoint_old_file() noexcept;

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  // The table of a plain row. Throws RecordError.
  [[nodiscard]] std::string table_of(const Batch& batch, const Record& record);
  [[nodiscard]] bool names_use_content() const { return names_.uses_content(); }
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;
  // A table whose events have no schema is created by its first row, with columns that have no type.
  void create(const mirror::Table& table) override;
  [[nodiscard]] std::string remove(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;
  // Deletes a connector's state. The last connector also drops the state table.
  void forget(std::string_view connector);
  // Runs `work` in a transaction.
  void transact(const std::function<void()>& work);

 protected:
  std::string sql_type(const Type& type) override;
  Value to_sql(const mirror::Table& table, const mirror::Field& field) override;
  void append_value(const mirror::Table& table, sqlite3_stmt* row, int column, std::string& out) override;

 private:
  // Creates or extends such a table. Returns whether it did.
  bool adapt_to_fields(const std::string& table, const mirror::RowOperation& operation);

  const Context& context_;
  std::set<std::string> undescribed_;  // the tables that their first row creates
  bool is_checkpointed_ = false;       // from then on, the WAL may belong to the successor
  std::mutex files_mutex_;             // guards the next three, because a mirror has a second thread
  FileIdentity file_;
  FileIdentity wal_;
  std::optional<Condition> replaced_;
  NameTemplate names_;
  JsonDocument list_;
};

}  // namespace sluice::sqlite
