// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/mixed.hpp>

#include "format.hpp"

namespace sluice::blocks {

std::string MixedBuilder::finish() const {
  std::size_t size = sizeof kMixedVersion + 2 * sizeof(std::uint32_t) + selectors_.size() * (1 + sizeof(std::int64_t));
  for (const Part& part : parts_) size += 1 + sizeof(std::uint32_t) + part.block.size();
  std::string out;
  out.reserve(size);
  const auto put_count = [&](std::size_t count) { out.append(reinterpret_cast<const char*>(&count), sizeof(std::uint32_t)); };
  out += static_cast<char>(kMixedVersion);
  put_count(selectors_.size());
  out += selectors_;
  out.append(reinterpret_cast<const char*>(timestamps_.data()), timestamps_.size() * sizeof(std::int64_t));
  put_count(parts_.size());
  for (const Part& part : parts_) {
    out += static_cast<char>(!part.has_tombstones);
    put_count(part.block.size());
    out += part.block;
  }
  return out;
}

bool is_mixed(std::string_view bytes) {
  return bytes.starts_with(static_cast<char>(kMixedVersion));
}

std::vector<std::uint32_t> part_rows_before(const Block& block, std::uint32_t row) {
  if (!block.is_mixed()) return {row};
  std::vector<std::uint32_t> rows(block.parts().size());
  for (std::uint32_t before = 0; before < row; ++before) ++rows[block.part_of(before)];
  return rows;
}

void append_pattern(const Pattern& pattern, const Template& shape, std::span<const Cell> cells, std::uint32_t row, std::string& out) {
  for_each_part(pattern, shape, [&](Piece::Kind kind, std::uint64_t number, std::string_view text, std::uint8_t step = 1) {
    if (kind == Piece::Kind::kLiteral) {
      out += text;
    } else if (kind == Piece::Kind::kCounter) {
      out += std::to_string(number + std::uint64_t{step} * row);
    } else if (cells[number].kind == CellKind::kQuoted) {
      append_json_string(cells[number].text, out);
    } else {
      out += cells[number].kind == CellKind::kNull ? kNullText : cells[number].text;
    }
  });
}

RecordExpander::RecordExpander(const Block& block, std::uint32_t first_row)
    : block_(block), parts_(block.parts()), first_rows_(part_rows_before(block, first_row)), expanders_(parts_.size()), row_(first_row) {}

}  // namespace sluice::blocks
