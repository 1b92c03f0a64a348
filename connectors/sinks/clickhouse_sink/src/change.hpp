// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace sluice::clickhouse_sink {

// One row version to insert, or a truncation. `key`, `old_key` and `values` are JSON members without braces, each with a trailing comma.
struct Change {
  enum class Kind : std::uint8_t { kRow, kDelete, kTruncate, kNothing };

  Kind kind = Kind::kRow;
  std::size_t record = 0;  // counts the records of the partition's queued batches
  std::uint64_t offset = 0;
  std::uint64_t version = 0;
  std::string table{};  // at the source
  std::string target{};
  std::string key{};
  std::string values{};
  // Unchanged TOAST columns, which come from the row at old_key.
  std::vector<std::string> unchanged{};
  std::string old_key{};
  std::string key_columns{};    // quoted and separated by commas
  std::string key_structure{};  // the same with types
  bool redriven = false;
  bool row_may_be_missing = false;
};

}  // namespace sluice::clickhouse_sink
