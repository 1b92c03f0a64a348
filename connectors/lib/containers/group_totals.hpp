// SPDX-License-Identifier: Apache-2.0
// Finds the rows that are the sum of the rows right below them, as the heading of a group is in a statistical table.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

namespace sluice::containers {

class GroupTotals {
 public:
  struct Number {
    std::uint32_t column;
    double value;
  };

  // `numbers` are those of the next row of data, other than 0. Returns the rows whose groups end with it.
  [[nodiscard]] std::vector<std::uint32_t> add(std::uint32_t row, std::span<const Number> numbers);

 private:
  static constexpr std::size_t kColumnsMax = 16;
  using Values = std::array<double, kColumnsMax>;
  enum class Fit : std::uint8_t { kOpen, kTotal, kExceeded };

  // A row that the rows since have not added up to yet.
  struct Heading {
    std::uint32_t row;
    std::size_t matches_min;
    Values values;
    Values sums = {};
    std::array<std::uint8_t, kColumnsMax> summands = {};
    std::uint8_t parts = 0;

    [[nodiscard]] Fit add_part(const Values& part);
  };

  std::vector<std::uint32_t> columns_;  // the compared ones
  std::vector<Heading> open_;
};

}  // namespace sluice::containers
