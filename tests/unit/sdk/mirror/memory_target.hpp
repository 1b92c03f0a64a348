// SPDX-License-Identifier: Apache-2.0
// A TableTarget in memory, with every atomicity, that can fail before and after each effect.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror::simulation {

using Row = std::map<std::string, std::string>;  // JSON values by column; a null is absent

struct MemoryTable {
  std::string identity = {};
  std::vector<TableColumn> columns = {};
  bool is_staging = false;
  std::map<std::string, Row> rows = {};
  std::map<std::string, std::uint64_t> offsets = {};  // Atomicity::kPerTable: the next one, by topic
};
using MemoryTables = std::map<std::string, MemoryTable>;

// What outlasts a crash.
struct Database {
  Atomicity atomicity = Atomicity::kNone;
  bool has_columns = true;      // otherwise a table accepts any field
  bool swaps_tables = false;    // publish renames the staging table, and a rename copies
  bool retypes = true;          // otherwise only a new table can have another type
  bool rejects_poison = false;  // a value that contains "poison" is rejected
  bool rounds = false;          // a text such as "v123" does not fit, and becomes "v1"
  MemoryTables tables = {};
  std::set<std::string> viewed = {};  // the tables that a view reads
  std::map<std::string, std::string> state = {};
  std::uint64_t identities = 0;
  std::uint64_t rejections = 0;                               // of poison
  std::map<std::string, std::uint64_t> last_rejections = {};  // by table: `rejections` after its last one
  std::set<std::string> rounded_columns = {};                 // as table.column
  std::uint64_t state_bytes_written = 0;
  std::optional<Predecessor> predecessor = {};
  std::function<void()> fault_point = [] {};  // may throw; runs whenever readers could see a new state
};

class MemoryTarget final : public TableTarget {
 public:
  explicit MemoryTarget(Database& database) : db_(database), committed_(database.tables), working_(database.tables) {}

  [[nodiscard]] Atomicity atomicity() const override { return db_.atomicity; }
  [[nodiscard]] std::string name_of(const SourceName& source) override { return std::string(source.table); }
  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table) override;
  void create(const Table& table) override;
  void alter(const Table& table, const ColumnChange& change) override;
  void rename(const Table& from, const std::string& to) override;
  void publish(const Table& staging, bool redefines) override;
  void drop(const Table& staging) override;
  [[nodiscard]] std::string remove(const Table& table) override;
  [[nodiscard]] std::vector<StoredColumn> stored_columns(const Table& table) override;
  void write(const Table& table, const RowOperation& operation) override;
  void flush() override;
  [[nodiscard]] RowPage read(const Table& table, const RowQuery& query) override;
  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;
  void begin() override;
  void commit() override;
  void rollback() override;
  void sync() override;
  [[nodiscard]] std::optional<Predecessor> predecessor(const Assignment& /*partition*/) override { return db_.predecessor; }

 private:
  struct Buffered {
    std::string table;
    RowOperation::Kind kind;
    std::string id;
    Row key;  // a null is "null" here and in `values`
    Row values;
    bool must_exist;
    bool key_is_whole_row;
    std::string topic;
    std::uint64_t offset;
  };

  [[nodiscard]] MemoryTables& view() { return db_.atomicity == Atomicity::kNone ? db_.tables : working_; }
  [[nodiscard]] MemoryTable& existing(const std::string& table);
  void define(const std::function<void(MemoryTables&)>& change);
  void apply(const Buffered& operation);
  void check(const MemoryTable& table, const Buffered& operation) const;

  Database& db_;
  MemoryTables committed_;
  MemoryTables working_;
  std::optional<std::map<std::string, std::string>> working_state_;  // within a transaction
  std::vector<Buffered> buffer_;
};

[[nodiscard]] std::string row_json(const Row& row);

}  // namespace sluice::mirror::simulation
