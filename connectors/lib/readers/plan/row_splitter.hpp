// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/readers/csv_options.hpp"
#include "connectors/lib/readers/csv_scanner.hpp"

namespace sluice::readers {

// How a file protects delimiters and quotes in its cells. Plans store the values.
enum class QuoteStyle : std::uint8_t {
  kConfigured,     // as csv.quoting and csv.escape say
  kEscapedQuotes,  // \" and \\; any other backslash is text
  kEscapes,        // all backslash escapes
  kApostrophes,    // 'a, b'
  kUnquoted,
};

// How one CSV file is divided into rows and cells.
struct CsvLayout {
  char delimiter = ',';
  QuoteStyle style = QuoteStyle::kConfigured;
  bool is_padded = false;       // spaces around the cells belong to the delimiter
  bool keeps_crlf = true;       // inside cells
  bool is_strict = false;       // surplus empty cells may have shifted a row, because the last column can be empty
  bool is_simple = false;       // it comes from a FirstRowHeader, and a cell in quotes may contain single ones
  bool needs_padding = false;   // a row without spaces shows that the header was a title
  std::uint64_t top_lines = 0;  // the titles and the header
  std::size_t cells_min = 0;    // later columns have no name in the file, and a row may omit them
  std::size_t usual_cells = 0;
  std::vector<std::string> names = {};
  std::vector<std::string> header = {};  // a row with these cells is a repeated header
};

[[nodiscard]] inline bool is_white_space(std::string_view text) {
  return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

// Joins the lines of a CSV file into rows, and checks them against a layout. The survey and the load both use it, so they agree.
class RowSplitter {
 public:
  enum class Row : std::uint8_t { kOpen, kCells, kEmpty, kHeader, kBad };
  enum class Fault : std::uint8_t { kWidth, kShifted, kQuote, kOddQuote, kOpenQuote, kSeveralRows, kEncoding, kUnpadded, kTooWide };

  // Both must outlive the splitter. If the layout has no names, rows of any width are kCells.
  RowSplitter(const CsvLayout& layout, const CsvOptions& options);

  // `is_valid` says that the line is UTF-8. The line must stay valid while its row is in use.
  [[nodiscard]] Row add(std::string_view line, bool crlf, bool is_valid);
  // After kHeader: checks the row as data.
  [[nodiscard]] Row check_width();
  // Ends the open row as kBad.
  Row abandon();

  [[nodiscard]] bool is_open() const { return is_open_; }
  // After kCells, there is at least one cell for each name.
  [[nodiscard]] std::span<const CsvCell> cells() const { return cells_; }
  [[nodiscard]] std::string_view text() const { return text_; }
  // A cell continues after its closing quote, and is kept as written.
  [[nodiscard]] bool is_irregular() const { return is_irregular_; }
  [[nodiscard]] Fault fault() const { return fault_; }
  [[nodiscard]] std::string problem() const;
  // Whether a stray quote may have joined good rows to this bad one.
  [[nodiscard]] bool may_hide_rows() const;

 private:
  [[nodiscard]] Row parse(std::string_view line, bool crlf);
  [[nodiscard]] std::string_view for_parser(std::string_view line);
  [[nodiscard]] bool is_kept_as_written(std::string_view cell) const;
  [[nodiscard]] Row check();
  [[nodiscard]] Row reject(Fault fault);

  const CsvLayout& layout_;
  const CsvOptions& options_;
  CsvScanner scanner_;
  CsvParser parser_;
  std::vector<CsvCell> cells_;
  std::vector<std::string> swapped_;  // the cells with kApostrophes
  std::string_view text_;
  std::string joined_;
  std::string rewritten_;
  Fault fault_ = Fault::kWidth;
  bool is_open_ = false;
  bool is_valid_ = true;
  bool is_irregular_ = false;
};

}  // namespace sluice::readers
