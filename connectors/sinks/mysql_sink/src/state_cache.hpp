// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "table_state.hpp"

namespace sluice::mysql_sink {

// Reads the states of a mirror's tables in few round trips. A state is kept only until the end of the first record that asks for it.
class StateCache {
 public:
  explicit StateCache(Connection& sql) : sql_(sql) {}

  // Reads the tables together, and returns those that exist. A table's error is left to `read`, so that it holds no other table.
  std::vector<std::string> expect(const std::set<std::string>& tables);
  [[nodiscard]] std::optional<TableState> read(const std::string& table);
  void end_record() { of_record_.clear(); }
  // Call one of these after DDL.
  void clear();
  void set(const std::string& table, const std::optional<TableState>& state) { of_record_[table] = state; }

 private:
  Connection& sql_;
  std::map<std::string, std::optional<TableState>> of_record_;
  std::map<std::string, std::optional<TableState>> expected_;
  std::set<std::string> existing_;  // when they were last expected
};

}  // namespace sluice::mysql_sink
