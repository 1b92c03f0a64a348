// SPDX-License-Identifier: Apache-2.0
// Chooses the layout of a CSV file from its first lines. The caller confirms it on all rows. The functions throw Problem at a tie.
#pragma once

#include <optional>

#include "connectors/lib/readers/survey/csv_sample.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::readers {

struct LayoutQuestion {
  std::span<const SampleLine> lines;
  bool is_whole;  // no line follows
  const CsvOptions& options;
  std::string_view extension;
  const std::vector<std::string>& expected;   // the columns of an earlier file, or of the destination
  std::optional<QuoteStyle> style;            // set if a row has refuted the first choice
  bool is_declared_csv = false;               // by its name or the setting `format`
  std::span<const std::string> unnamed = {};  // the names for a sheet's columns that have none
};

struct ChosenLayout {
  CsvLayout layout = {};  // without names if the file has no rows
  std::vector<std::string> notes = {};
  std::vector<Choice> other_headers = {};  // for a row of another width
  bool has_header = true;
  bool is_header_assumed = false;  // nothing tells it from the rows
};

// The delimiter and the quoting.
[[nodiscard]] CsvSample choose_dialect(const LayoutQuestion& question);
// Tells a table from other text, for a file whose name does not.
[[nodiscard]] bool is_tabular(const CsvSample& sample);
// Whether the sample is one row with a usual name of a column. Other words may be the first line of a log.
[[nodiscard]] bool is_lone_header(const CsvSample& sample);
// The titles, the header and the names.
[[nodiscard]] ChosenLayout choose_header(const LayoutQuestion& question, const CsvSample& sample);

// "semicolons", for example.
[[nodiscard]] std::string delimiter_name(char delimiter);
[[nodiscard]] std::string delimiter_option(char delimiter);
[[nodiscard]] std::vector<Choice> encoding_choices();

}  // namespace sluice::readers
