// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>

#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql_source {

// Finds the writers that could still commit a row below the horizon, without taking a lock. A running statement may have its cursor value
// and no row yet. After it has ended, its rows are visible to a dirty read.
class LateCommits {
 public:
  explicit LateCommits(mysql::Connection& sql) : sql_(sql) {}

  // Whether the user sees the statements of other users.
  [[nodiscard]] bool sees_all_statements();
  // Call after fixing a horizon.
  void note_statements();
  // Describes what holds a page back, or returns an empty text. `rows` selects the cursor columns of the page's rows, and then one value
  // that tells their versions apart. `pins_clock` gives NOW() the same value each time that it runs.
  [[nodiscard]] std::string find_blocker(const std::string& rows, bool pins_clock);

 private:
  [[nodiscard]] std::set<std::string> running_statements(std::string_view condition);

  mysql::Connection& sql_;
  std::string horizon_second_;
  std::set<std::string> statements_;                         // the ids of their connections
  std::optional<std::set<std::vector<std::string>>> dirty_;  // the cursors that had an uncommitted row at every check of this page
};

}  // namespace sluice::mysql_source
