// SPDX-License-Identifier: Apache-2.0
// A mixed block holds records of several shapes in any order. Each shape is an ordinary block, called a part.
#pragma once

#include <sluice/blocks/expander.hpp>

namespace sluice::blocks {

inline constexpr std::size_t kPartsMax = 256;

// Encodes one mixed block.
class MixedBuilder {
 public:
  // The next record is the next row of this part.
  void add_row(std::uint8_t part, std::int64_t origin_timestamp_us) {
    selectors_ += static_cast<char>(part);
    timestamps_.push_back(origin_timestamp_us);
  }
  // Parts are numbered from 0 in the order of these calls. The template of tombstones must have an empty payload.
  void add_part(std::string block, bool has_tombstones = false) { parts_.push_back({std::move(block), has_tombstones}); }
  [[nodiscard]] std::string finish() const;

 private:
  struct Part {
    std::string block;
    bool has_tombstones;
  };

  std::string selectors_;
  std::vector<std::int64_t> timestamps_;
  std::vector<Part> parts_;
};

// Whether an encoded block is mixed, without validating it.
[[nodiscard]] bool is_mixed(std::string_view bytes);

// For each part, the number of its rows before `row` of the block.
[[nodiscard]] std::vector<std::uint32_t> part_rows_before(const Block& block, std::uint32_t row);

// Appends what a pattern of `shape` gives for one row. An Expander is faster for many rows.
void append_pattern(const Pattern& pattern, const Template& shape, std::span<const Cell> cells, std::uint32_t row, std::string& out);

// As Expander, for an ordinary or a mixed block.
class RecordExpander {
 public:
  explicit RecordExpander(const Block& block, std::uint32_t first_row = 0);

  void next() {
    part_ = block_.part_of(row_++);
    if (!expanders_[part_]) expanders_[part_].emplace(parts_[part_], first_rows_[part_]);
    expanders_[part_]->next();
  }

  [[nodiscard]] std::size_t part() const { return part_; }
  [[nodiscard]] const Template& shape() const { return parts_[part_].shape(); }
  [[nodiscard]] std::optional<std::string_view> key() const { return expanders_[part_]->key(); }
  [[nodiscard]] std::optional<std::string_view> payload() const {
    return parts_[part_].has_tombstones() ? std::nullopt : std::optional(expanders_[part_]->payload());
  }
  [[nodiscard]] std::string_view header_value(std::size_t index) const { return expanders_[part_]->header_value(index); }
  [[nodiscard]] std::int64_t origin_timestamp_us() const { return block_.origin_timestamp_us(row_ - 1); }

 private:
  const Block& block_;
  std::span<const Block> parts_;
  std::vector<std::uint32_t> first_rows_;
  std::vector<std::optional<Expander>> expanders_;
  std::uint32_t row_;  // the next one
  std::size_t part_ = 0;
};

}  // namespace sluice::blocks
