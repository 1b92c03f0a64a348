// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

inline constexpr std::string_view kCopyWildcards = "*?[{";

// Removes the extensions of a data file, such as `.csv.gz`.
[[nodiscard]] std::string without_data_extension(std::string name);

// Also removes that of an archive or a workbook.
[[nodiscard]] std::string without_input_extension(std::string name);
// Makes the name of a file, a member or a sheet safe as that of a table, and of its directory.
[[nodiscard]] std::string input_table_name(std::string name, const CopyJob& job);

// Sets the schema and table that the job's files go to, from --table or the files' name.
[[nodiscard]] Result<void> choose_copy_table(CopyJob& job);
// For an input that has proved to be one table.
[[nodiscard]] Result<void> check_table_is_named(const CopyJob& job);

}  // namespace sluice::app
