// SPDX-License-Identifier: Apache-2.0
// The file of `sluice copy --bad-rows`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

// Fails if the file cannot be written, has other content than bad rows, or is part of the input or the destination.
[[nodiscard]] Result<void> check_bad_rows_file(const CopyJob& job);
// Writes one JSON line for each dead letter of the sink. Unless it `appends`, it replaces the file. Returns their number.
// The lines name `table`, unless it is empty.
[[nodiscard]] Result<std::uint64_t> write_bad_rows(const store::Store& store, const std::string& sink, const std::filesystem::path& path,
                                                   bool appends, const std::string& table);

}  // namespace sluice::app
