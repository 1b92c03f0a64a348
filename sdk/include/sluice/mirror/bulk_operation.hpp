// SPDX-License-Identifier: Apache-2.0
// A cdc::BulkChange in the names of the target.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/bulk_change.hpp>
#include <sluice/mirror/tracked_table.hpp>

namespace sluice::mirror {

struct BulkOperation {
  cdc::BulkChange change = {};  // with the target's column names
  // The changed table, followed by the referenced table of each step of `change.path`. Those have all their rows.
  std::vector<const TrackedTable*> tables = {};
  std::string_view source_columns = {};  // of the changed table, as in RowChange
  std::string id = {};                   // the same on every attempt
  std::uint64_t offset = 0;
};

}  // namespace sluice::mirror
