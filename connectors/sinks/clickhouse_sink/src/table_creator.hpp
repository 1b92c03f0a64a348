// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <sluice/change/table_schema.hpp>

#include "server.hpp"

namespace sluice::clickhouse_sink {

// Creates tables and columns for the rows of insert mode. One thread at a time.
class TableCreator {
 public:
  TableCreator(const Settings& settings, Server& server) : settings_(settings), server_(server) {}

  // Gives the table a column for each field of `row`. Returns true if it has changed the table. Throws as Server::change_table does, and
  // RecordError for a field that cannot become a column.
  [[nodiscard]] bool prepare(const std::string& table, const Record& record, JsonValue row);

 private:
  struct KnownColumn {
    std::string type{};
    bool may_widen = false;  // the sink created the table, and the column is outside its key
    Type checked{};          // the last described type that it was found to hold
  };
  struct KnownTable {
    std::map<std::string, KnownColumn, std::less<>> columns{};  // empty if the table is missing
    std::chrono::steady_clock::time_point read_at{};
  };

  [[nodiscard]] KnownTable& find(const std::string& table);
  void create(const std::string& table, const TableSchema* schema, JsonValue row);
  // The actions of an ALTER TABLE, separated by commas.
  [[nodiscard]] std::string changes_for(KnownTable& table, const TableSchema* schema, JsonValue row) const;

  const Settings& settings_;
  Server& server_;
  TableSchemaReader schemas_;
  std::map<std::string, KnownTable> tables_;
};

}  // namespace sluice::clickhouse_sink
