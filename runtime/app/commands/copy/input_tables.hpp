// SPDX-License-Identifier: Apache-2.0
// The tables that a directory, an archive or a workbook holds, and the job for one of them. The readers' README describes the lists.
#pragma once

#include <string>
#include <vector>

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

struct InputTables {
  // Each is the source's `list_file`, with `name`, `files`, and the options that apply to the table.
  std::vector<boost::json::value> several{};
  boost::json::object report{};  // `tables` with the files of each, and the `skipped` files
};

// Asks the source for the tables of its input, which it unpacks into the work directory. Null if the input can only be one table.
[[nodiscard]] Result<boost::json::value> list_input_tables(const Console& console, const CopyJob& job, const WorkDirectory& work);
// Selects among those tables, and prints the choice. If there is one, `job` becomes its load and `several` is empty.
// Errc::kInvalidArgument is a usage error.
[[nodiscard]] Result<InputTables> choose_input_tables(const Console& console, CopyJob& job, const WorkDirectory& work,
                                                      const boost::json::value& listing);

// The options of the ordinary load of one table.
[[nodiscard]] CopyOptions options_for_table(CopyOptions options, const boost::json::value& table);
// Makes the job read only the table's files. `list_file` holds `table`.
void read_only_table(CopyJob& job, const boost::json::value& table, const std::filesystem::path& list_file);
// The paths of a local table's files.
[[nodiscard]] std::vector<std::string> paths_of_table(const boost::json::value& table);

// "a.csv, b.csv and 3 more", for an array of names.
[[nodiscard]] std::string listed_names(const boost::json::array& names);
// A line for each reason that a report has for skipping files.
[[nodiscard]] std::string skipped_files_text(const boost::json::object& report);

}  // namespace sluice::app
