// SPDX-License-Identifier: Apache-2.0
// Copies the complete rows that a growing file has gained into a file of their own, which no writer or rotation can change.
#pragma once

#include <filesystem>
#include <optional>

#include "connectors/lib/readers/selection/known_files.hpp"
#include "connectors/lib/readers/survey/file_survey.hpp"

namespace sluice::readers {

struct NewRows {
  std::optional<SurveyInput> input = {};  // the copy, with the file's header; nothing without a complete new row
  ContentDigest digest = {};              // of the file, up to the end of these rows
  bool has_rest = false;                  // an incomplete row follows
};

// Whether the last row of `known` was loaded without a line end, and the input has more of it.
[[nodiscard]] bool continues_last_row(const SurveyInput& input, const KnownFile& known);
// `match` is empty for a new file, and its last row must not be continued. Unless `may_grow`, the file's end also ends its last row.
// Throws Problem and std::runtime_error.
[[nodiscard]] NewRows copy_new_rows(const SurveyInput& input, const FileMatch& match, bool may_grow, const SurveyRules& rules,
                                    const std::filesystem::path& copy);

}  // namespace sluice::readers
