// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>

namespace sluice::blocks {

// Turns the rows of a block into keys, payloads and headers. The block must outlive it.
class Expander {
 public:
  explicit Expander(const Block& block, std::uint32_t first_row = 0);

  // Expands the next row, which must exist. The views below are valid until the next call; those of a constant pattern stay valid.
  void next();

  [[nodiscard]] std::optional<std::string_view> key() const { return has_key_ ? std::optional(outputs_[0].view()) : std::nullopt; }
  [[nodiscard]] std::string_view payload() const { return outputs_[1].view(); }
  [[nodiscard]] std::string_view header_value(std::size_t index) const { return outputs_[2 + index].view(); }

 private:
  // A literal, followed by a cell or a counter.
  struct Step {
    std::string literal{};
    Piece::Kind kind = Piece::Kind::kLiteral;
    std::uint64_t number = 0;
    std::uint64_t increment = 0;
  };
  struct Output {
    std::vector<Step> steps{};  // empty if the text is constant
    std::string text{};
    std::size_t size = 0;

    [[nodiscard]] std::string_view view() const { return {text.data(), size}; }
  };

  void compile(const Pattern& pattern, const Block& block);
  [[nodiscard]] char* write_cell(const Cell& cell, char* to);

  std::vector<Cursor> cursors_;
  std::vector<Cell> cells_;
  std::vector<std::string> printed_;  // for each column, the buffer of a typed cell's text
  std::vector<Output> outputs_;
  std::string escaped_;
  std::uint32_t row_;
  bool has_key_;
};

}  // namespace sluice::blocks
