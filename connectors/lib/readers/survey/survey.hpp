// SPDX-License-Identifier: Apache-2.0
// The action that `sluice copy` calls before it loads files. The readers' README describes its arguments and its result.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include <sluice/connector/action.hpp>

#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// It needs the admin role, because it shows cells and writes a progress file.
inline constexpr Action kSurvey{"survey", "Finds the layout and column types of all input for `sluice copy`", ActionKind::kDetached, true};

// Returns JSON. Bad content is the result's `problem`. Throws CancelledError, and the OutcomeError of an input.
[[nodiscard]] std::string survey(std::vector<SurveyInput> inputs, const Options& options, std::string_view arguments,
                                 const std::stop_token& stop);

}  // namespace sluice::readers
