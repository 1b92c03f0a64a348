// SPDX-License-Identifier: Apache-2.0
// Finds the list of objects inside a JSON document, such as `results` in {"count":2,"results":[...]}.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/readers/survey/problem.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

struct RecordList {
  std::string member = {};  // as the setting `array_field`; empty if the input's top-level values are the rows
  std::string note = {};
  std::vector<Choice> choices = {};  // if the document has several lists, and none has a usual name
  bool depends_on_rest = false;      // the document is incomplete, or may be the first line of a log
};

// Reads the input's first top-level value. Unless the input `is_indented`, a value that is open at a line's end is a torn line.
[[nodiscard]] RecordList find_record_list(const SurveyInput& input, bool is_indented);

}  // namespace sluice::readers
