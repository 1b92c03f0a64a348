// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/readers/plan/row_splitter.hpp"
#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

// The file cannot be read further as CSV. what() names the cause and the setting that helps.
struct CsvError : ReadError {
  explicit CsvError(const std::string& message) : ReadError(Cause::kCsv, message) {}
};

// No line at the start of the file has two or more values.
struct CsvHeaderMissing : CsvError {
  using CsvError::CsvError;
};

// Chooses a CSV file's layout without `csv.survey`: the header is the first row with two or more values. The choice never depends on later
// lines, so it is not stored. Rereading the start of the file finds the same layout however much has been appended.
class FirstRowHeader {
 public:
  // `options` must outlive this object. With `has_one_column`, a line without a delimiter is the header instead of a title.
  FirstRowHeader(const CsvOptions& options, bool has_one_column);

  // Call it until is_found(). Throws CsvError if the header is missing or ambiguous. `crlf` says that the line ended in CRLF.
  void add_line(std::string_view line, bool crlf);
  // Throws CsvHeaderMissing if there was text, but no header.
  void require_header() const;

  [[nodiscard]] bool is_found() const { return !layout_.names.empty(); }
  [[nodiscard]] const CsvLayout& layout() const { return layout_; }
  // The line of the last title that was skipped without being configured, or 0.
  [[nodiscard]] std::uint64_t last_title_line() const { return last_title_line_; }
  [[nodiscard]] std::size_t open_bytes() const { return is_open_ ? row_.size() : 0; }
  // What is wrong with a bad row of this layout, and the setting that helps. It continues "the row".
  [[nodiscard]] std::string problem(const RowSplitter& splitter) const;

 private:
  [[nodiscard]] CsvDialect dialect(char delimiter, bool padded = false) const;
  void skip_title();
  void split_header(char delimiter);
  void set_header(const std::vector<std::string>& cells);
  void set_names(std::vector<std::string> names);

  const CsvOptions& options_;
  bool has_one_column_;
  std::string delimiters_;  // the candidates
  CsvLayout layout_;
  std::string row_;
  std::uint64_t lines_ = 0;
  std::uint32_t lines_searched_ = 0;
  bool is_open_ = false;
  std::uint64_t last_title_line_ = 0;
  bool title_has_comma_ = false;
};

}  // namespace sluice::readers
