// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/column_names.hpp"

#include <array>
#include <cctype>
#include <clocale>
#include <cwctype>
#include <map>
#include <set>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "runtime/app/commands/copy/errc.hpp"

namespace sluice::app {
namespace {

bool is_name_punctuation(unsigned char c) {
  return c < 0x80U && std::isalnum(c) == 0;
}

std::string name_letters(const std::string& name) {
  std::string letters = name_in_lower_case(name);
  std::erase_if(letters, is_name_punctuation);
  return letters;
}

// Two names match if their forms are equal and not empty.
struct NameRule {
  std::string (*wanted)(const std::string&);
  std::string (*known)(const std::string&) = wanted;
};

constexpr std::array kNameRules{NameRule{[](const std::string& name) { return name; }},
                                // A SQL sink ends a name that it must shorten with this checksum.
                                NameRule{[](const std::string& name) {
                                           return fmt::format("{:08x}", static_cast<std::uint32_t>(cdc::Fingerprint().add(name).value()));
                                         },
                                         [](const std::string& name) { return name.substr(name.rfind('_') + 1); }},
                                NameRule{[](const std::string& name) { return name_in_lower_case(name); }},
                                NameRule{[](const std::string& name) { return snake_case_name(name); }}, NameRule{name_letters}};

Error ambiguous_column(const std::string& one, const std::string& first, const std::string& second) {
  return Error(CopyErrc::kFailed, fmt::format("column `{}` matches both `{}` and `{}`", one, first, second))
      .with("hint", "Spell the name exactly as its column does.");
}

}  // namespace

std::string name_in_lower_case(std::string name) {
  static auto* const unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  for (std::size_t i = 0; i < name.size(); ++i) {
    const auto lead = static_cast<unsigned char>(name[i]);
    name[i] = static_cast<char>(std::tolower(lead));
    if ((lead & 0xE0U) != 0xC0U || i + 1 == name.size() || unicode == nullptr) continue;
    const wint_t lower = towlower_l((lead & 0x1FU) << 6U | (static_cast<unsigned char>(name[i + 1]) & 0x3FU), unicode);
    if (lower < 0x80U || lower >= 0x800U) continue;
    name[i] = static_cast<char>(0xC0U | lower >> 6U);
    name[i + 1] = static_cast<char>(0x80U | (lower & 0x3FU));
  }
  return name;
}

std::string snake_case_name(std::string_view name) {
  const auto at = [&](std::size_t i) { return static_cast<unsigned char>(i < name.size() ? name[i] : ' '); };
  std::string words;
  for (std::size_t i = 0; i < name.size(); ++i) {
    if (is_name_punctuation(at(i))) continue;
    const bool follows_word = std::islower(at(i - 1)) != 0 || std::islower(at(i + 1)) != 0;
    const bool starts_word = is_name_punctuation(at(i - 1)) || (std::isupper(at(i)) != 0 && follows_word);
    if (words.empty() ? std::isdigit(at(i)) != 0 : starts_word) words += '_';
    words += name[i];
  }
  return name_in_lower_case(words);
}

std::vector<std::string> snake_case_names(const std::vector<std::string>& names) {
  std::set<std::string> taken(names.begin(), names.end());
  std::vector<std::string> result;
  for (const std::string& name : names) {
    std::string base = snake_case_name(name);
    if (base.empty()) base = fmt::format("column_{}", result.size() + 1);
    std::string& free = result.emplace_back(base);
    for (int number = 2; free != name && !taken.insert(free).second; ++number) free = fmt::format("{}_{}", base, number);
  }
  return result;
}

Result<std::vector<std::optional<std::size_t>>> match_column_names(const std::vector<std::string>& wanted,
                                                                   const std::vector<std::string>& known) {
  std::vector<std::optional<std::size_t>> matches(wanted.size());
  std::vector<const std::string*> claimed_by(known.size());
  for (const NameRule& rule : kNameRules) {
    std::map<std::string, std::vector<std::size_t>> free;
    for (std::size_t i = 0; i < known.size(); ++i) {
      if (claimed_by[i] == nullptr) free[rule.known(known[i])].push_back(i);
    }
    free.erase("");
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      const auto found = matches[i] ? free.end() : free.find(rule.wanted(wanted[i]));
      if (found == free.end()) continue;
      const std::size_t index = found->second.front();
      if (found->second.size() > 1) return fail(ambiguous_column(wanted[i], known[index], known[found->second[1]]));
      if (claimed_by[index] != nullptr) return fail(ambiguous_column(known[index], *claimed_by[index], wanted[i]));
      claimed_by[index] = &wanted[i];
      matches[i] = index;
    }
  }
  return matches;
}

}  // namespace sluice::app
