// SPDX-License-Identifier: Apache-2.0
// Words the errors of `sluice copy` in terms of its own arguments.
#pragma once

#include <string>

#include "runtime/app/commands/copy/copy.hpp"
#include "runtime/app/commands/copy/survey.hpp"

namespace sluice::app {

// The command as a shell takes it, with its secrets masked.
[[nodiscard]] std::string copy_command_line(const CopyOptions& options);

// The error for a problem that the survey has found. It has a corrected command for each of the problem's choices.
[[nodiscard]] Error survey_failure(const CopyOptions& options, const SurveyProblem& problem);

// Removes the work directory and the configuration's structure from a connector's message.
[[nodiscard]] std::string in_command_terms(std::string text);

}  // namespace sluice::app
