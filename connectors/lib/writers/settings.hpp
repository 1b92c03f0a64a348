// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::writers {

enum class TableFormat : std::uint8_t { kNone, kCsv, kJson, kJsonLines, kParquet };

constexpr auto enum_names(TableFormat /*tag*/) {
  return std::to_array<EnumName<TableFormat>>({{"none", TableFormat::kNone},
                                               {"csv", TableFormat::kCsv},
                                               {"json", TableFormat::kJson},
                                               {"jsonl", TableFormat::kJsonLines},
                                               {"parquet", TableFormat::kParquet}});
}

inline constexpr std::size_t kCsvColumnsMax = 16'384;

// A sink's [csv] table.
struct CsvSettings {
  std::vector<std::string> columns{};
  std::string delimiter = ",";
  bool header = true;
  bool escape_formulas = true;

  static void bind(Binding<CsvSettings>& b);
  // Throws ConfigError.
  void check() const;
};

inline constexpr const char* kExportColumnsDescription =
    "Set by `sluice copy`: a JSON array with the `name` and `type` of each column, instead of the records' schema headers.";

}  // namespace sluice::writers
