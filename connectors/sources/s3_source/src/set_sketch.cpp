// SPDX-License-Identifier: Apache-2.0
#include "set_sketch.hpp"

#include <algorithm>

namespace sluice::s3 {
namespace {

// SplitMix64. Stored sketches depend on it.
std::uint64_t sketch_hash(std::uint64_t id, std::uint64_t round) {
  std::uint64_t x = id + ((round + 1) * 0x9E3779B97F4A7C15);
  x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9;
  x = (x ^ (x >> 27)) * 0x94D049BB133111EB;
  return x ^ (x >> 31);
}

}  // namespace

void SetSketch::toggle(std::uint64_t id) {
  const std::size_t width = cells_.size() / kRows;
  const auto check = static_cast<std::uint32_t>(sketch_hash(id, kRows));
  for (std::size_t row = 0; row < kRows; ++row) {
    Cell& cell = cells_[(row * width) + (sketch_hash(id, row) % width)];
    cell.ids ^= id;
    cell.checks ^= check;
  }
}

std::optional<std::vector<std::uint64_t>> SetSketch::members() const {
  SetSketch rest = *this;
  std::vector<std::uint64_t> found;
  const auto holds_one = [](const Cell& cell) { return cell.checks == static_cast<std::uint32_t>(sketch_hash(cell.ids, kRows)); };
  // A corrupt sketch could otherwise yield the same ID for ever.
  while (found.size() <= cells_.size()) {
    const auto cell = std::ranges::find_if(rest.cells_, holds_one);
    if (cell == rest.cells_.end()) break;
    rest.toggle(found.emplace_back(cell->ids));
  }
  if (std::ranges::any_of(rest.cells_, [](const Cell& cell) { return cell.ids != 0 || cell.checks != 0; })) return std::nullopt;
  return found;
}

void SetSketch::encode(std::string& out) const {
  for (const Cell& cell : cells_) {
    append_integer(cell.ids, sizeof cell.ids, out);
    append_integer(cell.checks, sizeof cell.checks, out);
  }
}

bool SetSketch::decode(std::string_view& bytes) {
  for (Cell& cell : cells_) {
    if (bytes.size() < sizeof cell.ids + sizeof cell.checks) return false;
    cell.ids = take_integer(bytes, sizeof cell.ids);
    cell.checks = static_cast<std::uint32_t>(take_integer(bytes, sizeof cell.checks));
  }
  return true;
}

void append_integer(std::uint64_t value, std::size_t size, std::string& out) {
  for (std::size_t byte = 0; byte < size; ++byte) out += static_cast<char>(value >> (8 * byte));
}

std::uint64_t take_integer(std::string_view& bytes, std::size_t size) {
  std::uint64_t value = 0;
  for (std::size_t byte = 0; byte < size; ++byte) value |= std::uint64_t{static_cast<unsigned char>(bytes[byte])} << (8 * byte);
  bytes.remove_prefix(size);
  return value;
}

}  // namespace sluice::s3
