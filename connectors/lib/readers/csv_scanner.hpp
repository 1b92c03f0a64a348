// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/csv_parser.hpp>

#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::readers {

// Splits ordinary CSV rows, 16 bytes at a time. Its cells equal the fields of CsvParser, which reads all other rows.
class CsvScanner {
 public:
  explicit CsvScanner(CsvDialect dialect = {});

  // Returns false if the line needs the parser. `line` has no LF. The cells are valid as long as it is, and until the next call.
  [[nodiscard]] bool split(std::string_view line, std::vector<CsvCell>& cells);

 private:
  [[nodiscard]] std::string_view undouble_quotes(std::string_view text);

  CsvDialect dialect_;
  std::size_t null_bytes_max_ = 0;
  std::string undoubled_;
};

}  // namespace sluice::readers
