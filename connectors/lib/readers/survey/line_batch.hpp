// SPDX-License-Identifier: Apache-2.0
// Most of a large file adds nothing to what its first rows have shown. A second thread proves that for every other batch of lines.
#pragma once

#include <exception>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/readers/survey/column_survey.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

// Consecutive lines of an input.
class LineBatch {
 public:
  struct Line {
    std::size_t begin;
    std::size_t size;
    bool crlf;
    bool is_valid;
  };

  // Replaces the batch with the next lines after line `skipped`. Returns false if the input has ended or failed.
  [[nodiscard]] bool fill(InputLines& input, std::uint64_t skipped);
  void clear();
  // Throws the error that follows the lines, if there is one.
  void rethrow() const;

  [[nodiscard]] const std::vector<Line>& lines() const { return lines_; }
  [[nodiscard]] std::string_view text(const Line& line) const { return {text_.data() + line.begin, line.size}; }
  [[nodiscard]] std::uint64_t first_number() const { return first_number_; }

 private:
  std::string text_;
  std::vector<Line> lines_;
  std::uint64_t first_number_ = 0;
  std::exception_ptr error_;
};

[[nodiscard]] bool is_total_label(std::string_view cell);

// Returns the number of rows if the lines are whole, ordinary rows that add nothing to `known`, and so nothing to any later state of these
// surveys. An ordinary row has at most `bytes_max` bytes, and values only in its first `width` columns.
[[nodiscard]] std::optional<std::uint64_t> count_ordinary_rows(const LineBatch& batch, const CsvLayout& layout, const CsvOptions& options,
                                                               const std::vector<ColumnSurvey>& known, std::size_t width,
                                                               std::size_t bytes_max);

}  // namespace sluice::readers
