// SPDX-License-Identifier: Apache-2.0
// Recognises the temporary files of uploads, downloads and editors by their names.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// Whether the name is one that a file has only until it is complete, or is that of a lock file of Office.
[[nodiscard]] bool has_temporary_name(const std::string& path);
// Whether the file has such a name, and none of the source's `patterns` spells out that kind of name.
[[nodiscard]] bool is_unwanted_upload(const std::string& path, const std::vector<std::string>& patterns);
// Returns an unreadable input in place of that file.
[[nodiscard]] SurveyInput as_skipped_upload(const std::string& path);
// Whether as_skipped_upload() has returned the input.
[[nodiscard]] bool is_skipped_upload(const SurveyInput& input);

}  // namespace sluice::readers
