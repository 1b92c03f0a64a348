// SPDX-License-Identifier: Apache-2.0
// The tables that a directory, an archive or a workbook holds, and the job for one of them. The readers' README describes the lists.
#pragma once

#include <string>
#include <vector>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

struct InputTables {
  std::vector<InputTable> several{};
  InputReport report{};
};

[[nodiscard]] bool may_hold_several_tables(const CopyJob& job);
// Asks the source for the tables of its input, which it unpacks into the work directory. Empty if the input can only be one table.
[[nodiscard]] Result<InputListing> list_input_tables(const Console& console, const CopyJob& job, const WorkDirectory& work);
// Selects among those tables, and prints the choice. If there is one, `job` becomes its load and `several` is empty.
// Errc::kInvalidArgument is a usage error.
[[nodiscard]] Result<InputTables> choose_input_tables(const Console& console, CopyJob& job, const WorkDirectory& work,
                                                      InputListing listing);

// The options of the ordinary load of one table.
[[nodiscard]] CopyOptions options_for_table(CopyOptions options, const InputTable& table);
// Makes the job read only the table's files. `list_file` holds `table`.
void read_only_table(CopyJob& job, const InputTable& table, const std::filesystem::path& list_file);
// The paths of a local table's files.
[[nodiscard]] std::vector<std::string> paths_of_table(const InputTable& table);

[[nodiscard]] bool has_unpacked_files(const InputTable& table);
[[nodiscard]] std::vector<std::string> shown_files_of(const InputTable& table);
[[nodiscard]] std::vector<std::string> names_of_tables(const std::vector<InputTable>& tables);
// "a.csv, b.csv and 3 more"
[[nodiscard]] std::string listed_names(const std::vector<std::string>& names);

}  // namespace sluice::app
