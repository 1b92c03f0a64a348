// SPDX-License-Identifier: Apache-2.0
// Gives the tables of an input the names that earlier loads have used.
#pragma once

#include <vector>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// A directory has one table or several, depending on today's files, but a load that skips files must use the tables of its earlier ones.
// Gives a table its earlier name if further files have shortened it, or if its files have moved.
// Returns whether the only one of `tables` is named after its files instead of the directory. Fails if the directory's has become several.
[[nodiscard]] Result<bool> keeps_earlier_table(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                               std::vector<InputTable>& tables);

}  // namespace sluice::app
