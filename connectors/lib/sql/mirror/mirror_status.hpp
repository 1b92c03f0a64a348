// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/context.hpp>

#include "connectors/lib/sql/mirror/table_store.hpp"

namespace sluice::sql {

// Shows the state of a sink's tracked tables as table statuses and conditions.
class MirrorStatus {
 public:
  explicit MirrorStatus(const Context& context) : context_(context) {}

  // `event_time_us` is the commit time of the event just applied, or 0. A table without an id is removed.
  void show(const std::string& key, const TrackedTable& table, std::int64_t event_time_us = 0);
  // Resets the lag of tables that have had no event for a while.
  void show_idle();
  [[nodiscard]] std::vector<std::string> held_keys() const;

 private:
  struct Shown {
    TableStatus status = {};
    std::string code = {};  // of its condition
    bool held = false;
    std::uint64_t at_ns = 0;
  };

  const Context& context_;
  std::map<std::string, Shown> shown_;
};

}  // namespace sluice::sql
