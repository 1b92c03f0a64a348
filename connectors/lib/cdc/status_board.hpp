// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/context.hpp>

#include "connectors/lib/cdc/problem.hpp"

namespace sluice::cdc {

// The conditions and table states that a source shows. Only differences are sent to the host.
class StatusBoard {
 public:
  using Conditions = std::map<std::pair<std::string, std::string>, Condition>;  // by code and subject
  using Tables = std::map<std::string, TableStatus>;

  explicit StatusBoard(const Context& context) : context_(context) {}

  // Replaces everything that was shown.
  void show(Conditions conditions, Tables tables);
  // Does nothing if the table is not shown.
  void show_lag(const std::string& label, std::int64_t lag_ms);
  // Empty if the table is not shown.
  [[nodiscard]] std::string state_of(const std::string& label) const;

 private:
  const Context& context_;
  Conditions conditions_;
  Tables tables_;
};

void add_condition(StatusBoard::Conditions& conditions, const std::string& subject, const Problem& problem, Severity severity);
// Shows that a snapshot is due or running. `rows_estimate` is 0 if unknown.
void show_snapshot(TableStatus& table, bool is_running, std::uint64_t rows_done, std::uint64_t rows_estimate, const std::string& reason);
void show_held(TableStatus& table, const Problem& problem);
// The problem of a table whose reads keep failing.
[[nodiscard]] Problem failed_snapshot(std::string code, std::string_view table, const Outcome& failure);

}  // namespace sluice::cdc
