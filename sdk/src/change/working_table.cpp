// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/working_table.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace sluice::cdc {
namespace {

constexpr auto kWorkingWords = std::to_array<std::string_view>({"new", "next", "tmp", "temp", "shadow", "gho"});
// Alembic, Gitea, dbt and DataGrip put these beside `tmp`.
constexpr auto kToolWords = std::to_array<std::string_view>({"alembic", "recreate", "dbt", "dg"});

bool is_between(char c, char first, char last) {
  return c >= first && c <= last;
}

// In lower case. A capital letter or a number also begins a word.
std::vector<std::string> words_of_name(std::string_view name) {
  std::vector<std::string> words(1);
  char previous = '_';
  for (const char c : name) {
    const bool is_separator = c == '_' || c == '-' || c == '.' || c == ' ';
    const bool is_capital = is_between(c, 'A', 'Z');
    if (is_separator || (is_capital && is_between(previous, 'a', 'z')) || is_between(c, '0', '9') != is_between(previous, '0', '9'))
      words.emplace_back();
    if (!is_separator) words.back() += is_capital ? static_cast<char>(c - 'A' + 'a') : c;
    previous = c;
  }
  std::erase(words, "");
  return words;
}

bool is_working_word(std::string_view word) {
  return std::ranges::count(kWorkingWords, word) > 0;
}

bool is_added_word(std::string_view word) {
  return is_working_word(word) || std::ranges::count(kToolWords, word) > 0 || is_between(word.front(), '0', '9');
}

}  // namespace

std::string_view header_of(Vacancy vacancy) {
  if (vacancy == Vacancy::kDropped) return "";
  return vacancy == Vacancy::kRenamed ? "renamed" : "unknown";
}

Vacancy vacancy_of(std::string_view header) {
  if (header.empty()) return Vacancy::kDropped;
  return header == header_of(Vacancy::kRenamed) ? Vacancy::kRenamed : Vacancy::kUnknown;
}

bool is_working_name(std::string_view name) {
  return std::ranges::any_of(words_of_name(name), is_working_word);
}

bool is_working_name_of(std::string_view name, std::string_view table) {
  std::vector<std::string> words = words_of_name(name);
  const auto own = std::ranges::search(words, words_of_name(table));
  if (own.empty()) return false;
  // A number right after the name makes it another table's, as in `events_2026_new`.
  if (own.end() != words.end() && is_between(own.end()->front(), '0', '9')) return false;
  words.erase(own.begin(), own.end());
  return std::ranges::any_of(words, is_working_word) && std::ranges::all_of(words, is_added_word);
}

}  // namespace sluice::cdc
