// SPDX-License-Identifier: Apache-2.0
// Gives the tables of an input the names that earlier loads have used. See docs/internals/copy.md.
#pragma once

#include <vector>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// An input with one table gives it its own name, and an input with several names them after their members. When members come and go,
// this renames, merges or divides `tables`, so that their rows go where earlier loads have put them. It fails if it cannot tell where.
// `tables` gains those of `empty`, the files without bytes, that have had rows. `skipped` gains the tables that stay unchanged.
// Returns whether the only one of `tables` is named after its files instead of the input.
[[nodiscard]] Result<bool> keeps_earlier_table(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                               std::vector<InputTable>& tables, std::vector<InputTable> empty,
                                               std::vector<SkippedFile>& skipped);

// For `tables` that --sheet has named: only adds those of `empty` that have had rows.
[[nodiscard]] Result<void> add_emptied_tables(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                              std::vector<InputTable>& tables, std::vector<InputTable> empty,
                                              std::vector<SkippedFile>& skipped);

// For a --table that selects none of several `tables`: the one that this table has been loaded from, before its workbook or archive gained
// the others. The result has that one with the user's name, or is empty.
[[nodiscard]] Result<std::vector<InputTable>> find_earlier_member(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                                                  const std::vector<InputTable>& tables);

}  // namespace sluice::app
