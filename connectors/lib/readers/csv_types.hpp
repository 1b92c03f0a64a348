// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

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
[[nodiscard]] bool is_boolean_word(std::string_view text);
// NA, N/A, null and their like.
[[nodiscard]] bool is_missing_word(std::string_view text);
// Removes the spaces and tabs at both ends.
[[nodiscard]] std::string_view trim_cell(std::string_view cell);
[[nodiscard]] bool has_filled(std::span<const CsvCell> cells);

// Whether a cell has only digits and their separators, which is unusual for a name.
[[nodiscard]] bool is_number_or_date(std::string_view cell);
// Lower case, in ASCII only.
[[nodiscard]] std::string folded_name(std::string name);
// Numbers the repeated names: name, name_2.
void rename_duplicates(std::vector<std::string>& names);

}  // namespace sluice::readers
