// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/blocks/builder.hpp>
#include <sluice/csv_parser.hpp>

#include "connectors/lib/readers/cell_row.hpp"
#include "connectors/lib/readers/csv_scanner.hpp"
#include "connectors/lib/readers/csv_table.hpp"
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

// Whether each line of a row with a quoted cell has enough delimiters to be a row itself.
[[nodiscard]] bool looks_like_several_rows(std::string_view row, char delimiter, std::size_t columns);
// Numbers the repeated names: name, name_2.
void rename_duplicates(std::vector<std::string>& names);

// Turns the lines of one CSV file into JSON objects. The choice of header never depends on later lines, so rereading the
// start of the file finds the same header however much has been appended.
class CsvRows final : public CellRow {
 public:
  enum class Step : std::uint8_t { kPending, kSkip, kRow, kBadRow };

  // Both must outlive this object. With a `table`, values are typed, and each row widens its types.
  explicit CsvRows(const CsvOptions& options, CsvTable* table = nullptr);

  // Throws CsvError if the header is missing or ambiguous. `crlf` says that the line ended in CRLF.
  [[nodiscard]] Step add_line(std::string_view line, bool crlf = false);
  // Ends a row whose quote is still open as a bad row.
  [[nodiscard]] Step abandon_row();
  // Throws CsvError if there was text, but no header.
  void require_header() const;

  [[nodiscard]] bool has_header() const { return parser_.has_value(); }
  // The line of the last title that was skipped without being configured, or 0.
  [[nodiscard]] std::uint64_t last_title_line() const { return last_title_line_; }
  [[nodiscard]] std::size_t open_row_bytes() const { return open_ ? row_.size() : 0; }
  // After kRow, the JSON object. After kBadRow, the row as it was written.
  [[nodiscard]] std::string_view text() override;
  void add_cells(blocks::Builder& builder) const override;
  [[nodiscard]] const std::vector<std::string>& names() const override { return names_; }
  [[nodiscard]] std::size_t row_bytes() const override { return row_.size() + kept_returns_; }
  // After kRow, the value of cdc::kTableSchemaHeader. Empty without a table.
  [[nodiscard]] std::string_view description() const { return table_ != nullptr ? table_->description(names_) : std::string_view(); }
  [[nodiscard]] bool is_surveying() const { return table_ != nullptr && table_->is_surveying; }
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  [[nodiscard]] Step find_header();
  [[nodiscard]] CsvDialect dialect(char delimiter, bool padded = false) const;
  [[nodiscard]] bool is_empty_row() const;
  [[nodiscard]] bool is_repeated_header() const;
  void set_dialect(char delimiter, bool padded);
  void skip_title();
  void set_header(const std::vector<std::string>& cells);
  void prepare_members();
  [[nodiscard]] Step convert();
  [[nodiscard]] blocks::Cell json_cell(std::size_t index) const;
  [[nodiscard]] Step reject(std::string problem);

  const CsvOptions& options_;
  CsvTable* table_;
  std::vector<std::string> null_values_;
  std::string delimiters_;  // the candidates
  char delimiter_ = ',';
  std::optional<CsvParser> parser_;
  CsvScanner scanner_;
  std::vector<std::string> header_cells_;
  std::vector<std::string> names_;
  std::vector<std::string> members_;  // the JSON before each value
  std::vector<CsvCell> cells_;        // point into row_, the scanner or the parser
  std::string row_;
  std::size_t kept_returns_ = 0;  // in the cells, but not in row_
  std::string json_;
  std::string problem_;
  std::uint64_t lines_ = 0;
  std::uint32_t lines_searched_ = 0;
  bool open_ = false;
  bool keeps_crlf_ = true;  // inside cells; false if the header shows that CRLF is the file's line end
  std::uint64_t last_title_line_ = 0;
  bool title_has_comma_ = false;
  std::string padded_delimiter_;  // set if a detected header has a space after each delimiter
};

// Whether a cell has only digits and their separators, which is unusual for a name.
[[nodiscard]] bool is_number_or_date(std::string_view cell);

}  // namespace sluice::readers
