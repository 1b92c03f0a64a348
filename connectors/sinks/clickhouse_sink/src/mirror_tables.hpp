// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "catalog.hpp"

namespace sluice::clickhouse_sink {

// The sorting key of a table whose source has no key.
inline constexpr const char* kRowIdColumn = "_row_id";

struct MirrorTable : Table {
  std::string uuid{};
  std::vector<std::string> key{};     // in sorting order
  std::vector<std::string> stored{};  // the columns that an INSERT may set, without the sink's own
  bool is_own = false;                // the sink has created it
  bool deletes_need_values = false;   // the partition key or the TTL uses a column outside `key`
  std::string problem{};              // why it cannot hold changes

  [[nodiscard]] bool is_keyless() const { return key.size() == 1 && key.front() == kRowIdColumn; }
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
      : settings_(settings), server_(server), catalog_(settings, context, server) {}

  // Null if the table is missing. The result is cached until forget or a change.
  [[nodiscard]] Definition find(const std::string& name);
  // Throws TransientError if the table is missing, or cannot hold changes.
  [[nodiscard]] Definition get(const std::string& name);
  void forget() { cached_.clear(); }

  void create(const mirror::Table& table);
  // Does nothing if the table has the change. Throws an error with the code kValuesLost if only a new table can have it.
  void alter(const MirrorTable& table, const mirror::ColumnChange& change);
  void change(const std::string& statement);

 private:
  [[nodiscard]] Definition describe(const std::string& name);

  const Settings& settings_;
  Server& server_;
  Catalog catalog_;
  std::map<std::string, Definition> cached_;
};

}  // namespace sluice::clickhouse_sink
