// SPDX-License-Identifier: Apache-2.0
// Readers take a table's columns from the file whose key sorts first, and DuckDB fails if a later file lacks one. Only some files have
// columns of originals, so each of them follows a columns file, which has the other columns and no rows.
#pragma once

#include <string>
#include <string_view>

namespace sluice::s3 {

inline constexpr std::string_view kColumnsFileMark = ".columns";

[[nodiscard]] inline std::string columns_file_of(std::string data_file) {
  return data_file.insert(data_file.rfind(".parquet"), kColumnsFileMark);
}

[[nodiscard]] inline bool is_columns_file(std::string_view key) {
  return key.substr(0, key.rfind(".parquet")).ends_with(kColumnsFileMark);
}

// Returns a data file's key unchanged.
[[nodiscard]] inline std::string data_file_of(std::string key) {
  if (is_columns_file(key)) key.erase(key.rfind(kColumnsFileMark), kColumnsFileMark.size());
  return key;
}

}  // namespace sluice::s3
