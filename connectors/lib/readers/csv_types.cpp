// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_types.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace sluice::readers {
namespace {

// Each cell is classified in both passes. These functions only check its spelling, which is several times faster than parsing its value.

unsigned csv_digit(char c) {
  return static_cast<unsigned char>(c) - unsigned{'0'};
}

std::size_t end_of_csv_digits(std::string_view text, std::size_t at) {
  while (at < text.size() && csv_digit(text[at]) <= 9) ++at;
  return at;
}

}  // namespace

std::optional<PlainNumber> read_plain_number(std::string_view text) {
  constexpr std::string_view kInt64Max = "9223372036854775807";
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  const std::size_t whole = end_of_csv_digits(text, 0);
  if (whole == 0) return std::nullopt;
  if (text[0] == '0' && (whole > 1 || (negative && text.find_first_not_of("0.") == std::string_view::npos))) return std::nullopt;
  if (whole == text.size())
    return PlainNumber{.whole_digits = whole, .is_int64 = whole < kInt64Max.size() || (whole == kInt64Max.size() && text <= kInt64Max)};
  if (text[whole] != '.' || whole + 1 == text.size() || end_of_csv_digits(text, whole + 1) < text.size()) return std::nullopt;
  return PlainNumber{.whole_digits = whole, .scale = text.size() - whole - 1};
}

bool is_boolean_word(std::string_view text) {
  return text == "true" || text == "false" || text == "True" || text == "False" || text == "TRUE" || text == "FALSE";
}

bool is_missing_word(std::string_view text) {
  constexpr auto kWords = std::to_array<std::string_view>({"NA", "N/A", "n/a", "#N/A", "null", "NULL"});
  return std::ranges::find(kWords, text) != kWords.end();
}

std::string_view trim_cell(std::string_view cell) {
  const std::size_t first = cell.find_first_not_of(" \t");
  return first == std::string_view::npos ? std::string_view() : cell.substr(first, cell.find_last_not_of(" \t") - first + 1);
}

bool has_filled(std::span<const CsvCell> cells) {
  return std::ranges::any_of(cells, [](const CsvCell& cell) { return !trim_cell(cell.text).empty(); });
}

bool is_number_or_date(std::string_view cell) {
  return cell.find_first_of("0123456789") != std::string_view::npos &&
         cell.find_first_not_of("0123456789.,+-/: ") == std::string_view::npos;
}

std::string folded_name(std::string name) {
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return name;
}

// Ignores case, as MySQL and most query engines do. A new name never takes that of a later column.
void rename_duplicates(std::vector<std::string>& names) {
  std::set<std::string> taken;
  for (const std::string& name : names) taken.insert(folded_name(name));
  std::map<std::string, std::size_t> uses;
  for (std::string& name : names) {
    std::size_t& number = uses[folded_name(name)];
    if (++number == 1) continue;
    while (!taken.insert(folded_name(fmt::format("{}_{}", name, number))).second) ++number;
    name = fmt::format("{}_{}", name, number);
  }
}

}  // namespace sluice::readers
