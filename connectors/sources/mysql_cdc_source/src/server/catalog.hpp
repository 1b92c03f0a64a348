// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "cascades/key_catalog.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// A table as the catalog describes it at one moment.
struct Definition {
  TableName name = {};
  bool is_table = true;  // false if it is missing, a view or a sequence
  bool is_sequence = false;
  bool is_innodb = false;
  Columns columns = {};               // with column grants: those that the user may read, and one with Column::is_unnamed for the others
  std::string statement = {};         // SHOW CREATE TABLE; empty if the user may not run it
  std::string key_index = {};         // empty if the table cannot be read in ranges of its key
  std::vector<bool> descending = {};  // for each column of the key
  std::vector<ForeignKey> cascades = {};  // of the table and its ancestors, unless the server logs their actions
  std::uint64_t rows_estimate = 0;
  std::int64_t created = 0;  // CREATE_TIME in seconds; 0 if the server has none
  Problem blocked = {};      // the log lacks its changes
  Problem unreadable = {};   // the other members are unknown
  bool lacks_grant = false;  // on the table or an ancestor; implies `unreadable`
  bool is_denied = false;    // it is unreadable, and the user may not read all its columns

  [[nodiscard]] bool has_hidden_columns() const { return !columns.empty() && columns.back().is_unnamed; }
};

// The tables that the user can see, each with a text that most migrations change.
[[nodiscard]] std::map<TableName, std::string> list_tables(Server& server, const std::optional<std::set<std::string>>& databases);
// Waits briefly for a migration that is committing, so the result includes every statement that has been streamed.
[[nodiscard]] Definition describe(Server& server, const TableName& name);
// The same for many tables, in few round trips.
[[nodiscard]] std::vector<Definition> describe_all(Server& server, std::span<const TableName> names);
// A session keeps the grants that it had on its default database until it selects the database again.
void reload_grants(Server& server, const std::string& database);
// Whether the user may read every table that the database has or will have.
[[nodiscard]] bool may_read_database(Server& server, const std::string& database);

}  // namespace sluice::mysql_cdc
