// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <sluice/blocks/block.hpp>

namespace sluice::blocks {

bool is_constant(const Pattern& pattern) {
  return std::all_of(pattern.begin(), pattern.end(), [](const Piece& piece) { return piece.kind == Piece::Kind::kLiteral; });
}

bool Template::has_constant_headers() const {
  return std::all_of(headers.begin(), headers.end(), [](const HeaderPattern& header) { return is_constant(header.value); });
}

bool Template::is_plain_row() const {
  return payload.size() == 1 && has_row_after("");
}

bool Template::has_row_after(std::string_view prefix) const {
  const std::uint8_t row = prefix.empty() ? 0 : 1;
  if (payload.size() <= row || payload[row] != Piece::row(columns.size())) return false;
  if (!prefix.empty() && payload.front() != Piece::literal(prefix)) return false;
  const auto reads_cells = [](const Piece& rest) { return rest.kind == Piece::Kind::kCell || rest.kind == Piece::Kind::kRow; };
  if (std::any_of(payload.begin() + row + 1, payload.end(), reads_cells)) return false;
  std::vector<std::string_view> names(columns.begin(), columns.end());
  std::sort(names.begin(), names.end());
  return std::adjacent_find(names.begin(), names.end()) == names.end();
}

}  // namespace sluice::blocks
