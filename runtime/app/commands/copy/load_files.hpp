// SPDX-License-Identifier: Apache-2.0
// The command's part in remembering files: it connects the sink's ledger with the source's survey through files in the work directory.
#pragma once

#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// The table's name for the column of --file-column, or "".
[[nodiscard]] std::string stored_file_column(const CopyOptions& options, const TableFacts& table);
// Identifies the SOURCE of the command in the ledger.
[[nodiscard]] std::string source_digest(const CopyJob& job);
// Whether the table still has the files that the ledger names. An empty table has lost them, except to a running --follow.
[[nodiscard]] bool has_known_files(const CopyOptions& options, const TableFacts& table);
// Fails if the load must skip known files, and the user may not use the ledger.
[[nodiscard]] Result<void> check_ledger(const CopyOptions& options, const TableFacts& table);
// The member `ledger` of the sink's setting `load`.
[[nodiscard]] boost::json::object ledger_setting(const CopyOptions& options, const WorkDirectory& work, const StagedLoad& load);

// Deletes the list of an earlier survey, and returns the argument `files` for the next. It is null if the copy needs no list.
[[nodiscard]] boost::json::value prepare_selection(const CopyJob& job, const std::filesystem::path& work, const TableFacts& table);
// The member `inputs` of the source's plan, from the survey's list.
[[nodiscard]] Result<boost::json::value> selected_inputs(const std::filesystem::path& work);
// Whether the survey's list must be recorded even without new rows, because a file was renamed or has lost all its rows.
[[nodiscard]] bool selection_amends_ledger(const std::filesystem::path& work);
// The table's columns that the plan does not fill.
[[nodiscard]] boost::json::array unloaded_columns(const TableFacts& table, const LoadPlan& plan);
// Fails if a local file on that list has changed since the survey.
[[nodiscard]] Result<void> check_selection_unchanged(const std::filesystem::path& work);

// Empty unless an append adds a file that the table has.
[[nodiscard]] std::string repetition_warning(const CopyOptions& options, const SelectedFiles& selection);
// Sentences about the skipped and the unfinished files, each after a space.
[[nodiscard]] std::string selection_summary(const SelectedFiles& selection);

}  // namespace sluice::app
