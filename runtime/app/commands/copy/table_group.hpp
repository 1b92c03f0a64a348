// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <span>
#include <stop_token>
#include <vector>

#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/pending_load.hpp"

namespace sluice::app {

struct OrderedTable {
  std::size_t position = 0;
  std::vector<std::size_t> parents{};  // the positions of the tables that its foreign keys refer to
};
BOOST_DESCRIBE_STRUCT(OrderedTable, (), (position, parents))

// Runs the SQL sink's steps for several tables of an input at once. Each call blocks.
class TableGroup {
 public:
  using Loads = std::span<PendingLoad* const>;
  struct Failure {
    Error error;
    const PendingLoad* load = nullptr;  // if one is to blame
    bool is_refusal = false;            // resuming would not help
    bool is_outcome_unknown = false;
  };

  // `job` is that of any of the tables. `work` is the input's directory, and outlives this object.
  TableGroup(CopyJob job, const WorkDirectory& work) : job_(std::move(job)), work_(work), endpoints_(job_, work) {}
  TableGroup(const TableGroup&) = delete;
  TableGroup& operator=(const TableGroup&) = delete;

  // Call it first.
  [[nodiscard]] Result<void> configure();
  // Sorts the tables, parents first.
  [[nodiscard]] Result<std::vector<OrderedTable>> order(Loads tables);
  // Publishes the loads in one transaction if the database can, and sets their `is_published`. Parents come first in `loads`.
  // With `isolates_refusals`, it publishes as many as the database accepts.
  [[nodiscard]] std::vector<Failure> publish(Loads loads, bool isolates_refusals, const std::stop_token& stop);
  // Drops the loads' staging tables and work directories, and those that the published ones supersede.
  [[nodiscard]] Result<void> forget(Loads loads);

 private:
  [[nodiscard]] Result<boost::json::value> step(const char* name, Loads loads, const std::stop_token& stop = {});

  const CopyJob job_;
  const WorkDirectory& work_;
  CopyEndpoints endpoints_;
};

}  // namespace sluice::app
