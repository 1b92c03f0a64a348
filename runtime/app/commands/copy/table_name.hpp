// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

inline constexpr std::string_view kCopyWildcards = "*?[{";

// Removes the extensions of a data file, such as `.csv.gz`.
[[nodiscard]] std::string without_data_extension(std::string name);

// Sets the schema and table that the job's files go to, from --table or the files' name.
[[nodiscard]] Result<void> choose_copy_table(CopyJob& job);

}  // namespace sluice::app
