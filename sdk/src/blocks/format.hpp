// SPDX-License-Identifier: Apache-2.0
// What the encoder, the parser and the expander of row blocks share. The header is not installed.
#pragma once

#include <bit>

#include <sluice/blocks/block.hpp>
#include <sluice/json_document.hpp>

namespace sluice::blocks {

static_assert(std::endian::native == std::endian::little);

inline constexpr std::uint8_t kFormatVersion = 1;
// The stored kind of a counter whose step is above 1. A byte with the step follows its first value.
inline constexpr std::uint8_t kSteppedCounter = 4;
inline constexpr std::string_view kPadding{"\0\0\0", 3};
inline constexpr std::uint8_t kMixedVersion = 129;  // in place of kFormatVersion
inline constexpr std::string_view kNullText = "null";
inline constexpr std::uint64_t kHeaderOverheadBytes = 6;
inline constexpr std::uint64_t kCounterDigitsMax = 19;
inline constexpr std::uint64_t kEscapedByteMax = 6;

// A typed cell may grow only as much as a text cell, so that the same limits serve both.
[[nodiscard]] constexpr bool is_allowed_expansion(std::uint64_t bound, std::uint64_t cell_bytes) {
  return bound > 0 && bound <= cell_bytes * kEscapedByteMax;
}

// Calls visit(kind, number, text) for each literal, cell and counter of the pattern, including those that a row consists of.
// A counter's step is a fourth argument, which needs a default.
void for_each_part(const Pattern& pattern, const Template& shape, const auto& visit) {
  std::string label;
  for (const Piece& piece : pattern) {
    if (piece.kind != Piece::Kind::kRow) {
      visit(piece.kind, piece.number, piece.text, piece.step);
      continue;
    }
    for (std::uint64_t column = 0; column < piece.number; ++column) {
      label.assign(1, column == 0 ? '{' : ',');
      append_json_string(shape.columns[column], label);
      visit(Piece::Kind::kLiteral, 0, label += ':');
      visit(Piece::Kind::kCell, column, "");
    }
    visit(Piece::Kind::kLiteral, 0, "}");
  }
}

// The same for the whole template. A header's name and overhead count as literals.
void for_each_part(const Template& shape, const auto& visit) {
  if (shape.key) for_each_part(*shape.key, shape, visit);
  for_each_part(shape.payload, shape, visit);
  for (const HeaderPattern& header : shape.headers) {
    visit(Piece::Kind::kLiteral, 0, header.name + std::string(kHeaderOverheadBytes, ' '));
    for_each_part(header.value, shape, visit);
  }
}

}  // namespace sluice::blocks
