// SPDX-License-Identifier: Apache-2.0
// Keeps a lookup table equal to its file.
#pragma once

#include <array>
#include <chrono>
#include <filesystem>

#include "runtime/transform/lookup/lookup_table.hpp"

namespace sluice::transform {

class LookupFile {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Reads the file.
  LookupFile(std::filesystem::path path, LookupTable::Layout layout, std::uint64_t bytes_max);

  // The table, or why the file is unusable. Valid until the next refresh().
  [[nodiscard]] const Result<LookupTable>& table() const { return table_; }
  // Reads the file again if it has changed and was last written at least a second ago, so that a writer can finish first.
  void refresh(Time now);

 private:
  struct Version {
    std::array<std::int64_t, 4> identity{};  // zeros if the file is missing
    std::chrono::system_clock::time_point changed_at{};
    bool operator==(const Version& other) const = default;
  };

  [[nodiscard]] Version version() const;
  [[nodiscard]] Result<LookupTable> read() const;

  std::filesystem::path path_;
  LookupTable::Layout layout_;
  std::uint64_t bytes_max_;
  Version loaded_;
  Version seen_;  // at the last check
  Result<LookupTable> table_;
  Time next_check_{};
};

}  // namespace sluice::transform
