// SPDX-License-Identifier: Apache-2.0
#include <sluice/csv_writer.hpp>

#include <array>

namespace sluice {
namespace {

// A spreadsheet may split at any of the common delimiters.
constexpr auto kNeedsCsvQuotes = [] {
  std::array<bool, 256> table{};
  for (const char c : std::string_view("\",;\t\r\n")) table[static_cast<unsigned char>(c)] = true;
  return table;
}();

bool needs_csv_quotes(std::string_view text, char delimiter) {
  bool found = false;
  for (const char c : text) found |= kNeedsCsvQuotes[static_cast<unsigned char>(c)];
  return found || (!kNeedsCsvQuotes[static_cast<unsigned char>(delimiter)] && text.find(delimiter) != std::string_view::npos);
}

}  // namespace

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
  const bool quoted = needs_csv_quotes(text, delimiter);
  if (quoted) out += '"';
  if (escape_formulas && starts_like_formula(text)) out += '\'';
  for (std::size_t quote = 0; quoted && (quote = text.find('"')) != std::string_view::npos; text.remove_prefix(quote + 1))
    out.append(text.substr(0, quote + 1)).push_back('"');
  out += text;
  if (quoted) out += '"';
}

}  // namespace sluice
