// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// Describes the problem if s3_sink has written the files for several tables. Empty otherwise.
[[nodiscard]] std::string find_several_tables(const std::vector<SurveyInput>& inputs);

}  // namespace sluice::readers
