// SPDX-License-Identifier: Apache-2.0
// The local files that `sluice copy` reads.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::app {

// A pattern for file_source that matches the file, the files below the directory, or the glob `path`.
[[nodiscard]] std::string input_pattern(const std::string& path);

// A pattern that matches only this text.
[[nodiscard]] std::string literal_pattern(std::string_view text);

// A digest of the names, inodes, sizes and modification times of the files. Fails if a path has no file, or one cannot be copied.
[[nodiscard]] Result<std::string> input_digest(const std::vector<std::string>& paths);

// The same for a load that skips known files, so there may be none, or several generations of a log. Without `checks`, it does not fail.
[[nodiscard]] Result<std::string> listing_digest(const std::vector<std::string>& paths, bool checks);

[[nodiscard]] bool has_excel_name(const std::string& path);

// Whether the file starts like a ZIP archive or a workbook.
[[nodiscard]] bool is_container_file(const std::string& file);

// Refuses the name of an Excel or OpenDocument file as the destination, unless it is an existing directory.
[[nodiscard]] Result<void> check_not_a_workbook(const std::string& destination);

}  // namespace sluice::app
