// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::file_sink {

struct CsvConfig {
  std::vector<std::string> columns;
  std::string delimiter = ",";
  bool header = true;
  bool escape_formulas = true;

  static void bind(Binding<CsvConfig>& b);
};

// The first line of each file with its newline, or an empty string.
[[nodiscard]] std::string csv_header(const CsvConfig& config);
// Converts a JSON object to a row without a newline. Throws RecordError.
[[nodiscard]] std::string csv_row(const CsvConfig& config, std::string_view payload);

}  // namespace sluice::file_sink
