// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "binlog/event_decoder.hpp"
#include "ddl/statement.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// The effects of a statement of the binary log, under the names that the server uses.
[[nodiscard]] std::vector<Effect> logged_effects(Server& server, const QueryEvent& event);

// Searches the unread part of the binary log for statements that may change a table's columns. It reads each part once.
class LookAhead {
 public:
  explicit LookAhead(Server& server) : server_(server) {}

  // Whether an earlier search has found such a statement, in the transaction at `from` or a later one.
  [[nodiscard]] bool knows_change(const TableName& name, const Bookmark& from) const;
  // Searches up to `end`. True also if the log cannot be searched.
  [[nodiscard]] bool finds_change(const TableName& name, const Bookmark& from, Location end);

 private:
  void note(const QueryEvent& event, Location location);

  Server& server_;
  Bookmark reached_;                       // the last transaction that a search began
  Location searched_;                      // the end of the last event that it read
  std::map<TableName, Location> changes_;  // the last one of each table; an empty table name stands for its database
};

}  // namespace sluice::mysql_cdc
