// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "connectors/lib/readers/csv_table.hpp"
#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

// The first pass over an input with `csv.infer_types`. It widens the CsvColumns, so that the first record has the final types.
// A source surveys all inputs that it knows before it reads any.
//
//   while (!survey.finished()) survey.feed(the bytes at survey.offset(), or none at the end);
//   Reader reader(options, name, start, survey.table());
//
// It finishes early if the input is not CSV or cannot be read further. The Reader reports that error when it gets there.
class CsvSurvey {
 public:
  // `options` and `columns` must outlive the survey.
  CsvSurvey(const Options& options, std::string_view name, CsvColumns& columns);

  [[nodiscard]] bool finished() const { return finished_; }
  [[nodiscard]] std::uint64_t offset() const { return offset_; }
  // If the input may continue after its end, a last line without a newline does not count.
  void feed(std::string_view chunk, bool may_continue = false);
  // Returns an unfinished survey to offset 0.
  void rewind();
  // Null without `csv.infer_types`. It lives as long as the survey.
  [[nodiscard]] CsvTable* table() const { return table_.get(); }

 private:
  // Returns false if the survey needs no more input.
  [[nodiscard]] bool read(std::string_view chunk);

  const Options& options_;
  std::string name_;
  std::unique_ptr<CsvTable> table_;
  std::unique_ptr<Reader> reader_;
  std::string head_;  // all input until the header is found
  std::uint64_t offset_ = 0;
  bool has_open_line_ = false;
  bool may_continue_ = false;
  bool finished_;
};

}  // namespace sluice::readers
