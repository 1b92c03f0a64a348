// SPDX-License-Identifier: Apache-2.0
// The pass over one input.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "connectors/lib/readers/survey/column_survey.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// The columns of all inputs, in the order of their first appearance.
struct SurveyedColumns {
  // Adds the column if it is new. With `ignores_case`, it may find one that is spelt differently.
  [[nodiscard]] std::size_t index_of(std::string_view name, bool ignores_case = false);

  std::vector<std::string> names;
  std::vector<ColumnSurvey> surveys;
  std::map<std::string, std::size_t, std::less<>> exact;
  std::map<std::string, std::size_t> folded;
  std::size_t width_min = SIZE_MAX;  // the fewest columns that a row has
};

struct SurveyRules {
  const Options& options;
  bool keeps_bad_rows;
  std::vector<std::string> expected;
};

struct SurveyedFile {
  FileLayout layout = {};
  bool is_tabular = true;
  std::uint64_t rows = 0;  // with the bad ones
  std::uint64_t bad_rows = 0;
  std::uint64_t repeated_headers = 0;  // not among the rows
  std::vector<std::string> notes = {};
  std::string table = {};  // the name of an Avro file's records
};

// Throws Problem, std::runtime_error for unreadable content, and what `input.read` throws. `input` must outlive `columns`.
[[nodiscard]] SurveyedFile survey_file(const SurveyInput& input, const SurveyRules& rules, SurveyedColumns& columns);

}  // namespace sluice::readers
