// SPDX-License-Identifier: Apache-2.0
// Divides the files of an input into tables. The readers' README gives the rules.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// Returns the survey's result for the argument `lists_tables`. `inputs` are in the order of their names, except that sheets keep theirs.
// With `merges`, all tables become one. Throws the OutcomeError of an input.
[[nodiscard]] std::string list_tables(const std::vector<SurveyInput>& inputs, const Options& options, bool merges);

}  // namespace sluice::readers
