// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <sluice/change/declared_type.hpp>
#include <sluice/mirror/column_plan.hpp>

#include "server.hpp"

namespace sluice::clickhouse_sink {

// Creates the tables of insert mode, and carries out the column planner's steps. One thread at a time.
//
// Its functions throw as Server::change_table does, and RecordError for a field that cannot become a column.
class TableCreator {
 public:
  TableCreator(const Settings& settings, const Context& context, Server& server)
      : settings_(settings), context_(context), server_(server) {}

  // Creates the table for `topic` if it is missing. Returns the topic that it was created for, which is empty for the user's own table.
  [[nodiscard]] const std::string& claim(const std::string& table, std::string_view topic, const TableSchema* schema, JsonValue row);
  // Gives the table a column for each field of `row`. Returns true if it has read the definition, which may have changed.
  [[nodiscard]] bool prepare(const std::string& table, const TableSchema* schema, JsonValue row);
  // Adds, widens or relaxes these columns. An unknown type widens nothing.
  void provide(const std::string& table, const TableSchema* schema, std::span<const mirror::PlanColumn> wanted);
  [[nodiscard]] bool has_column(const std::string& table, std::string_view column) { return find(table).columns.contains(column); }
  [[nodiscard]] const std::string& storing_table(const std::string& table) { return find(table).name; }

 private:
  struct KnownColumn {
    mirror::PlanColumn found{};
    Type checked{};  // the last type that the planner was given for it
  };
  struct KnownTable {
    std::string name{};                                         // of the table that stores the rows
    std::map<std::string, KnownColumn, std::less<>> columns{};  // empty if the table is missing
    bool is_native = false;
    std::string topic{};
    std::vector<std::string> key{};  // by which a table that the sink has created replaces rows
    bool is_key_checked = false;     // against a description
    std::chrono::steady_clock::time_point read_at{};
  };

  [[nodiscard]] KnownTable& find(const std::string& table);
  [[nodiscard]] KnownTable& read(const std::string& table);
  // kUnknown if the field creates no column.
  [[nodiscard]] Type column_type(const TableSchema* schema, JsonValue field, bool native) const;
  void check_key(const std::string& table, const TableSchema* schema, JsonValue row);
  void create_if_missing(const std::string& table, std::string_view topic, const TableSchema* schema, JsonValue row);
  [[nodiscard]] std::vector<mirror::PlanColumn> unchecked_fields(const KnownTable& table, const TableSchema* schema, JsonValue row) const;
  [[nodiscard]] static std::vector<std::string> plan_actions(const KnownTable& table, const TableSchema* schema,
                                                             std::span<const mirror::PlanColumn> wanted);

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  std::map<std::string, KnownTable> tables_;
  bool has_read_ = false;
};

}  // namespace sluice::clickhouse_sink
