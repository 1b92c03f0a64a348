// SPDX-License-Identifier: Apache-2.0
// Finds the list of objects inside a JSON document, such as `results` in {"count":2,"results":[...]}.
#pragma once

#include <string>

#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

struct RecordList {
  std::string member = {};  // as the setting `array_field`; empty if the input's top-level values are the rows
  std::string note = {};
};

// Reads the input's first top-level value. Throws Problem if it has several lists, and none has a usual name.
[[nodiscard]] RecordList find_record_list(const SurveyInput& input);

}  // namespace sluice::readers
