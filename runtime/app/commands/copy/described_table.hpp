// SPDX-License-Identifier: Apache-2.0
// Asks the destination about one of an input's tables before its load starts.
#pragma once

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

struct DescribedTable {
  TableFacts facts{};
  bool may_fill = false;  // the job's options cover the rows that it has
};

// `job` is the table's own. A SQL sink gets `ledger` as further members of its setting `load.ledger`.
[[nodiscard]] Result<DescribedTable> describe_table(const Console& console, CopyJob job, const WorkDirectory& work,
                                                    boost::json::object ledger = {});

}  // namespace sluice::app
