// SPDX-License-Identifier: Apache-2.0
#include <sluice/csv_writer.hpp>

namespace sluice {
bool starts_like_formula(std::string_view text) {
  const std::size_t first = text.find_first_not_of(' ');
  if (first == std::string_view::npos) return false;
  if (text[first] == '-') return text.find_first_not_of("0123456789.,", first + 1) != std::string_view::npos;
  return std::string_view("=+@\t\r\n").find(text[first]) != std::string_view::npos;
}

bool is_csv_delimiter(std::string_view text) {
  return text.size() == 1 && text.find_first_of("\t !#$%&()*+,-./:;<=>?@[\\]^_`{|}~") == 0;
}

void append_csv_field(std::string_view text, char delimiter, bool escape_formulas, std::string& out) {
  // A spreadsheet may split at any of the common delimiters.
  const bool quoted = text.find_first_of("\",;\t\r\n") != std::string_view::npos || text.find(delimiter) != std::string_view::npos;
  if (quoted) out += '"';
  if (escape_formulas && starts_like_formula(text)) out += '\'';
  for (const char c : text) out.append(c == '"' ? 2 : 1, c);
  if (quoted) out += '"';
}

}  // namespace sluice
