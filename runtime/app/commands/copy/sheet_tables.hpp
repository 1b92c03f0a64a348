// SPDX-License-Identifier: Apache-2.0
// What --sheet means for the tables of an input. The source reads the option, and adds its parts to each file's member `sheet`.
#pragma once

#include <string>
#include <vector>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// Refuses --sheet for a job that unpacks no workbook. Every error is a usage error.
[[nodiscard]] Result<void> check_sheet_options(const CopyJob& job);

// Moves the sheets for which --sheet names a table into tables of these names, which it returns.
[[nodiscard]] std::vector<InputTable> take_named_tables(std::vector<InputTable>& tables);
// Whether --sheet has the name of one of the table's sheets.
[[nodiscard]] bool has_chosen_sheet(const InputTable& table);

// Lets the plan suggest a --sheet that loads into the table `name`. With `has_siblings`, that option would leave out other sheets.
void set_table_of_sheets(InputTable& table, const std::string& name, bool has_siblings = false);
// Adds the cells below each range of the tables. A load without new rows has no plan that would name them.
void add_cells_below(const std::vector<InputTable>& tables, std::vector<SkippedFile>& skipped);

}  // namespace sluice::app
