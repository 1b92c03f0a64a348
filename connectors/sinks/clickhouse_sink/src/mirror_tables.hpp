// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "catalog.hpp"

namespace sluice::clickhouse_sink {

struct MirrorTable : Table {
  std::string uuid{};
  std::string engine{};                // with its clauses
  std::vector<std::string> key{};      // the whole columns of the sorting key, in its order
  std::size_t sorted_count = 0;        // also counts the columns in its expressions
  std::set<std::string> in_keys = {};  // the columns of the sorting and partition keys
  std::vector<std::string> stored{};   // the columns that an INSERT may set, without the sink's own
  bool is_own = false;                 // the sink has created it
  bool deletes_need_values = false;    // the partition key or the TTL uses a column outside `key`
  bool may_have_longer_key = false;    // than its source
  std::string problem{};               // why it cannot hold changes

  [[nodiscard]] bool is_keyless() const { return !key.empty() && key.back() == kRowIdColumn && (key.size() == 1 || may_have_longer_key); }
  [[nodiscard]] bool is_sinks_column(std::string_view column) const {
    return column == kVersionColumn || column == kDeletedColumn || (column == kRowIdColumn && is_keyless());
  }
  [[nodiscard]] std::vector<std::string> source_key() const { return is_keyless() ? std::vector<std::string>() : key; }
};

// Reads and changes the definitions of ReplacingMergeTree tables. One thread at a time.
class MirrorTables {
 public:
  using Definition = std::shared_ptr<const MirrorTable>;

  MirrorTables(const Settings& settings, const Context& context, Server& server)
      : settings_(settings), context_(context), server_(server), catalog_(settings, context, server) {}

  // Null if the table is missing. The result is cached until forget or a change.
  [[nodiscard]] Definition find(const std::string& name);
  // Throws TransientError if the table is missing, or cannot hold changes.
  [[nodiscard]] Definition get(const std::string& name);
  // The same for the table that has the rows of `source`, whose description shows which strings are bytes.
  [[nodiscard]] Definition get(const std::string& name, const mirror::Table& source);
  void forget() {
    cached_.clear();
    forget_sources();
  }
  void forget_sources() { by_source_.clear(); }
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const std::string& name, const mirror::Table& source);

  // The new table gets what the owner has added to `replaced`. A lasting condition names anything that it cannot have.
  void create(const mirror::Table& table, const MirrorTable* replaced = nullptr);
  // Does nothing if the table has the change. Throws an error with the code kValuesLost if only a new table can have it.
  // Calls `before_removal` just before it renames or drops the column.
  void alter(const MirrorTable& table, const mirror::ColumnChange& change, bool native, const std::function<void()>& before_removal);
  void change(const std::string& statement);

 private:
  [[nodiscard]] Definition describe(const std::string& name);
  [[nodiscard]] Definition describe(const std::string& name, const std::string& storing_table);
  void copy_additions(const MirrorTable& from, const mirror::Table& to);

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  Catalog catalog_;
  std::map<std::string, Definition> cached_;
  std::map<std::string, Definition> by_source_;
  std::map<std::string, std::string> storing_tables_;  // as last found; it outlasts forget
};

}  // namespace sluice::clickhouse_sink
