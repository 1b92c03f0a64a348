// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::s3 {

// A fixed-size summary of a set of random 64-bit IDs: an invertible Bloom lookup table. After the members of two sets have been toggled,
// it holds their symmetric difference, however large the sets are.
class SetSketch {
 public:
  // The sketch can list about 1.5 * `width` IDs, and takes 48 * `width` bytes.
  explicit SetSketch(std::size_t width) : cells_(kRows * width) {}

  // Adds the ID, or removes it if it is present.
  void toggle(std::uint64_t id);
  // Returns nothing if there are too many.
  [[nodiscard]] std::optional<std::vector<std::uint64_t>> members() const;

  void encode(std::string& out) const;
  // Consumes the start of `bytes`. Returns false if they are too short.
  [[nodiscard]] bool decode(std::string_view& bytes);

 private:
  static constexpr std::size_t kRows = 4;

  struct Cell {
    std::uint64_t ids = 0;
    std::uint32_t checks = 0;
  };

  std::vector<Cell> cells_;
};

// Little-endian integers of a stored state. take_integer needs `size` bytes.
void append_integer(std::uint64_t value, std::size_t size, std::string& out);
[[nodiscard]] std::uint64_t take_integer(std::string_view& bytes, std::size_t size);

}  // namespace sluice::s3
