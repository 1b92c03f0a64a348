// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sluice/blocks/block.hpp>
#include <sluice/change/type.hpp>

namespace sluice::readers {

struct CsvCell {
  std::string_view text = {};
  bool is_null = false;
};

struct PlainNumber {
  std::size_t whole_digits = 0;
  std::size_t scale = 0;
  bool is_int64 = false;
};

// Accepts only the spellings that a database prints back unchanged, so not 007, +1, .5, 1e5 or -0.
[[nodiscard]] std::optional<PlainNumber> read_plain_number(std::string_view text);
// kString unless the text is an ISO 8601 date of the years 1 to 9999, or a timestamp with seconds and at most microseconds.
[[nodiscard]] TypeKind kind_of_time(std::string_view text);
// Z, +01, +0130 or +01:30.
[[nodiscard]] bool is_csv_offset(std::string_view text);
[[nodiscard]] bool is_boolean_word(std::string_view text);
// Removes the spaces and tabs at both ends.
[[nodiscard]] std::string_view trim_cell(std::string_view cell);
[[nodiscard]] bool has_filled(std::span<const CsvCell> cells);

// The narrowest type that holds every cell of one CSV column. It only ever widens.
class CsvColumn {
 public:
  // Returns true if type() has changed.
  bool add(const CsvCell& cell);
  // `cell` must have been added.
  [[nodiscard]] blocks::Cell json_cell(const CsvCell& cell) const {
    using enum blocks::CellKind;
    if (cell.is_null || (cell.text.empty() && kind_ != TypeKind::kString)) return {};
    if (kind_ == TypeKind::kBool) return {kBare, {cell.text.size() == 4 ? "true" : "false", cell.text.size()}};
    return {kind_ == TypeKind::kInt64 || kind_ == TypeKind::kDecimal ? kBare : kQuoted, cell.text};
  }
  [[nodiscard]] Type type() const;
  [[nodiscard]] TypeKind kind() const { return kind_; }
  // The stored form. Any number unpacks to a valid column.
  [[nodiscard]] std::uint16_t pack() const;
  [[nodiscard]] static CsvColumn unpack(std::uint16_t packed);

 private:
  [[nodiscard]] TypeKind widened_by(std::string_view text);

  TypeKind kind_ = TypeKind::kUnknown;
  std::size_t whole_digits_ = 0;
  std::size_t scale_ = 0;
  bool has_null_ = false;
  bool has_empty_ = false;
};

}  // namespace sluice::readers
