// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include <sluice/mirror/bulk_operation.hpp>

#include "table_store.hpp"

namespace sluice::mirror {

// Translates bulk changes into the names of the target, within one transaction.
class BulkPlanner {
 public:
  explicit BulkPlanner(TableStore& tables) : tables_(tables) {}

  // Returns nothing if a table on the change's path does not have the rows that its source had at this event. That is certain for any
  // other table if the event `was_queued`.
  [[nodiscard]] std::optional<BulkOperation> plan(const TrackedTable& table, cdc::BulkChange change, bool was_queued);

 private:
  [[nodiscard]] const TrackedTable* find(const TrackedTable& neighbour, const std::string& id);

  TableStore& tables_;
  std::map<std::string, const TrackedTable*> found_;  // by source id
};

}  // namespace sluice::mirror
