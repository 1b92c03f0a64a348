// SPDX-License-Identifier: Apache-2.0
// The pass over one input.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/survey/column_survey.hpp"
#include "connectors/lib/readers/survey/record_list.hpp"
#include "connectors/lib/readers/survey/sheet_survey.hpp"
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
  std::map<std::size_t, SheetColumn> of_sheets;  // by index
  std::size_t width_min = SIZE_MAX;              // the fewest columns that a row has
};

struct SurveyRules {
  const Options& options;
  bool keeps_bad_rows;
  std::vector<std::string> expected;
  bool reads_sample = false;  // only enough to name the columns
  // The remaining rules are for a running connector.
  bool may_continue = false;  // an incomplete last row does not count
  bool is_simple = false;     // as without csv.survey: a FirstRowHeader, simple values, and a bad row only ends the pass
};

struct SurveyedFile {
  FileLayout layout = {};
  bool is_tabular = true;
  bool has_header = true;
  std::uint64_t rows = 0;  // with the bad ones
  std::uint64_t bad_rows = 0;
  std::uint64_t repeated_headers = 0;  // not among the rows
  std::vector<std::string> notes = {};
  std::uint64_t end_offset = 0;  // of a CSV file's last surveyed line
  std::uint64_t open_line = 0;   // with `may_continue`, where an incomplete last row of CSV begins
  std::string table = {};        // the name of an Avro file's records
};

// What one pass over a file assumes. A file is read again only if one of its rows refutes that.
struct Assumptions {
  bool guesses_encoding = true;
  bool doubts_quoting = true;
  bool has_one_column = false;
  std::optional<QuoteStyle> style = {};
};

// What the start of an input has shown.
struct Recognised {
  Kind kind = Kind::kUnknown;
  bool is_evident_table = false;  // whatever its name: it has rows of cells, and a clear header or `csv.columns`
  bool may_become_table = false;  // it has no complete line yet, or only one that could be a header
  RecordList list = {};
};

class FilePass;

// Adds one input to `columns`, which change only at the end.
class FileSurvey {
 public:
  // All arguments must outlive the survey, and `input` must outlive `columns`.
  FileSurvey(const SurveyInput& input, const SurveyRules& rules, SurveyedColumns& columns);
  ~FileSurvey();

  // Reads about 2 MiB of rows. Returns the result at the end. Throws Problem, std::runtime_error for unreadable content, and what
  // `input.read` throws. Only in the last case can it be called again.
  [[nodiscard]] std::optional<SurveyedFile> step();
  // The argument for the file's FirstRowHeader, also after an error.
  [[nodiscard]] bool has_one_column() const { return assumed_.has_one_column; }
  // Valid after the first step, also if that has failed.
  [[nodiscard]] const Recognised& recognised() const { return recognised_; }
  // Whether the next step reads the input from its start.
  [[nodiscard]] bool will_restart() const { return pass_ == nullptr; }

 private:
  const SurveyInput& input_;
  const SurveyRules& rules_;
  SurveyedColumns& columns_;
  SurveyedColumns changed_;
  Assumptions assumed_;
  Recognised recognised_;
  std::vector<QuoteStyle> untried_;
  std::unique_ptr<FilePass> pass_;
};

}  // namespace sluice::readers
