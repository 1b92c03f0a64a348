// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "ddl_connection.hpp"

namespace sluice::mysql_sink {

// Adds the indexes without which each cascade, and each change of a table without a key, would scan the target table.
//
// The indexes are named sluice_index_*. A cascade through a text key in mixed case may still scan the table. One through a column that has
// a _sluice_original_NAME costs a snapshot.
class LookupIndexes {
 public:
  LookupIndexes(Connection& sql, DdlConnection& ddl, const Context& context) : sql_(sql), ddl_(ddl), context_(context) {}

  // Call before the session reads the table's definition. If the transaction has used the table, the index waits for create_pending.
  void require(const std::string& table, std::vector<std::string> columns);
  // Runs outside a transaction.
  void create_pending();
  // The table's definition has changed.
  void forget(const std::string& table) { known_.erase(table); }

 private:
  void create(const std::string& table, const std::vector<std::string>& columns);
  [[nodiscard]] bool exists(const std::string& table, const std::vector<std::string>& columns, const std::string& name);

  Connection& sql_;
  DdlConnection& ddl_;
  const Context& context_;
  std::map<std::string, std::set<std::vector<std::string>>> known_;
  std::vector<std::pair<std::string, std::vector<std::string>>> pending_;
};

// Whether LookupIndexes has added the index.
[[nodiscard]] bool is_lookup_index(std::string_view name);

}  // namespace sluice::mysql_sink
