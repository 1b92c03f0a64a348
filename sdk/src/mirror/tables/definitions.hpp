// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "workspace.hpp"

namespace sluice::mirror {

// The definition that a target table must have.
struct Wanted {
  Copy copy = {};
  std::string topic = {};
  std::string source_id = {};  // origin/id; empty if the columns can only be matched by name, so that none is dropped or renamed
  std::vector<TrackedColumn> columns = {};
  bool refills = false;     // a snapshot follows
  bool can_reload = false;  // a snapshot would replace the rows
  bool was_loaded = false;  // by an earlier version of the sink
  bool keeps_rows = false;  // see SchemaChange
  std::string definition = {};
};

// Creates, migrates, renames and replaces target tables. Every function can be repeated after a crash at any point.
class Definitions {
 public:
  explicit Definitions(Workspace& work) : work_(work) {}

  // Completes an interrupted rename first.
  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table);
  // Throws an error of the scope record if the table cannot have the definition.
  void follow(const Wanted& wanted);
  void rename(const std::string& from, const std::string& to);
  // Drops a table whose source table is now that of `successor`, or returns why it stays.
  [[nodiscard]] std::string remove(const std::string& table, const std::string& successor);

  void begin_staging(const std::string& table);
  // Throws an error with the code kValuesLost unless the staging table has all the rows that were written to it.
  void check_staging(const std::string& table);
  void publish(const std::string& table);
  void drop_staging(const std::string& table);
  // Gives an outdated table its new definition, without its rows.
  void redefine(const std::string& table);

 private:
  void create(const Wanted& wanted);
  // The table's layout for the time in which its identity may change.
  [[nodiscard]] Layout before_swap(const std::string& table);
  void swap_in_staging(const std::string& table);
  void finish_rename(const std::string& to);

  Workspace& work_;
};

}  // namespace sluice::mirror
