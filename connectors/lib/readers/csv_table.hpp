// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "connectors/lib/readers/csv_columns.hpp"

namespace sluice::readers {

// One input's part of the CsvColumns: its survey, and its layout. It outlives the readers of the input. A source surveys all inputs that it
// knows before it reads any, so that the first record has the final types.
//
//   while (table.needs_survey()) table.is_surveying() ? table.continue_survey() : table.begin_survey(input, ...);
//   Reader reader(options, name, start, &table);
//
// With `csv.survey`, a file has no layout until it has a row. Its reader then returns Step::kRestart, and the table needs a survey again.
// With `detect_tables`, an unread text or JSON file is surveyed too. If that finds no table, the Reader detects the format as usual.
class CsvTable {
 public:
  // `options` and `columns` must outlive the table.
  CsvTable(const Options& options, std::string_view name, const Position& start, CsvColumns& columns);
  ~CsvTable();

  [[nodiscard]] bool needs_survey() const { return needs_survey_; }
  [[nodiscard]] bool is_surveying() const { return survey_ != nullptr; }
  // If the input `may_continue`, an incomplete last row does not count. In one that `is_partly_read`, bad rows are left to the reader.
  void begin_survey(SurveyInput input, bool may_continue, bool is_partly_read);
  // Reads about 2 MiB. After an error of the input's `read`, it can be called again. With `csv.survey`, bad content throws ReadError,
  // TextError or GzipError, and the survey must begin again. Otherwise it ends the survey, and the Reader reports it.
  void continue_survey();
  // For an input that was overwritten before its first row was read. No Reader may exist.
  void forget_layout();

  // The remaining functions are for the Reader.
  // The connector's, with the format, the encoding and the list of rows that the survey has found.
  [[nodiscard]] const Options& options(const Position& start) const;
  // The value of cdc::kTableSchemaHeader for a JSON file's objects, or empty.
  [[nodiscard]] std::string_view description() const { return description_; }
  [[nodiscard]] CsvColumns& columns() const { return columns_; }
  [[nodiscard]] const std::shared_ptr<const CsvColumns::Layout>& layout() const { return layout_; }
  [[nodiscard]] bool has_one_column() const { return has_one_column_; }
  // Without a layout: returns false, and needs a survey again, unless the last one has seen the line that ends there.
  [[nodiscard]] bool covers(std::uint64_t end_offset);
  // Whether nothing of a text or JSON file may be read yet.
  [[nodiscard]] bool is_undecided() const { return expected_ != Expected::kCsv && (needs_survey_ || awaits_rest_); }
  // Whether an undecided input is a text file without a row. After a pause it would be read as a log.
  [[nodiscard]] bool awaits_row() const { return expected_ == Expected::kText && is_undecided(); }
  // While it is undecided: returns false, and needs a survey again, unless the last one has seen that many bytes.
  [[nodiscard]] bool has_seen(std::uint64_t bytes);
  // While it is undecided: whether a pause in the input's growth calls for another survey.
  [[nodiscard]] bool awaits_pause() const { return awaits_pause_; }
  void survey_after_pause() { needs_survey_ = has_paused_ = true; }
  // While it is undecided: the input has stopped growing.
  void survey_as_complete() { needs_survey_ = is_complete_ = true; }

 private:
  // What the settings and the name of the input suggest.
  enum class Expected : std::uint8_t { kCsv, kText, kJson };
  struct Survey;

  // Whether the input, as far as it is surveyed, is what its name suggests.
  [[nodiscard]] bool is_expected(const Recognised& found) const;
  // Returns false if the survey's remaining steps are of no use.
  [[nodiscard]] bool adopt_start(const Survey& survey);
  // Whether a fault that the survey has found keeps the input from being read.
  [[nodiscard]] bool stops_input(const Survey& survey) const;
  void adopt(const SurveyedFile& file, const Survey& survey);
  void set_layout(std::shared_ptr<const CsvColumns::Layout> layout);

  const Options& options_;
  CsvColumns& columns_;
  std::unique_ptr<Survey> survey_;
  std::shared_ptr<const CsvColumns::Layout> layout_;
  std::unique_ptr<Options> recoded_;
  std::string description_;
  std::uint64_t surveyed_bytes_ = 0;
  Expected expected_ = Expected::kCsv;
  bool needs_survey_ = false;
  bool is_csv_ = false;  // whatever its name
  bool has_one_column_ = false;
  bool awaits_rest_ = false;  // of a JSON document, or the first row of a text file
  bool awaits_pause_ = false;
  // For the next survey.
  bool has_paused_ = false;
  bool is_complete_ = false;
};

}  // namespace sluice::readers
