// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "server/server.hpp"

namespace sluice::mysql_cdc {

// A foreign key through which a change of `parent` can reach a table, directly or through other tables.
struct Cascade {
  TableName parent;
  std::vector<std::string> columns;  // of the parent
  bool on_delete = false;
  bool on_update = false;

  friend auto operator<=>(const Cascade&, const Cascade&) = default;
};

// A table as the catalog describes it at one moment.
struct Definition {
  TableName name = {};
  bool is_table = true;  // false if it is missing, a view or a sequence
  bool is_sequence = false;
  bool is_innodb = false;
  Columns columns = {};
  std::string key_index = {};         // empty if the table cannot be read in ranges of its key
  std::vector<bool> descending = {};  // for each column of the key
  std::set<Cascade> cascades = {};    // only those that the server does not log
  std::uint64_t rows_estimate = 0;
  std::int64_t created = 0;  // CREATE_TIME in seconds; 0 if the server has none
  Problem blocked = {};      // the log lacks its changes
  Problem unreadable = {};   // the other members are unknown
};

// The tables that the user can see, each with a text that most migrations change.
[[nodiscard]] std::map<TableName, std::string> list_tables(Server& server, const std::optional<std::set<std::string>>& databases);
// Waits briefly for a migration that is committing, so the result includes every statement that has been streamed.
[[nodiscard]] Definition describe(Server& server, const TableName& name);

}  // namespace sluice::mysql_cdc
