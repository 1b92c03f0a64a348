// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/mask_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

namespace sluice::transform {
namespace {

// A pattern such as .+ or [0-9]+ would rename the fields of any schema.
bool matches_ordinary_names(const RE2& pattern) {
  const re2::StringPiece sample("field_Name1");
  re2::StringPiece match;
  for (std::size_t at = 0; at < sample.size(); ++at) {
    if (pattern.Match(sample, at, sample.size(), RE2::UNANCHORED, &match, 1) && !match.empty()) return true;
  }
  return false;
}

bool is_ordinary_name(std::string_view name) {
  constexpr std::ptrdiff_t kDigitsMax = 4;
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_plain = [&](char c) {
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || static_cast<unsigned char>(c) > 127;
    return letter || is_digit(c) || std::string_view("_-. ").contains(c);
  };
  if (name.starts_with('@') || name.starts_with('$')) name.remove_prefix(1);
  return std::ranges::all_of(name, is_plain) && std::ranges::count_if(name, is_digit) <= kDigitsMax;
}

}  // namespace

MaskedNames::MaskedNames(std::string_view choice, const RE2* pattern) {
  if (pattern == nullptr || choice == "keep") return;
  others_ = true;
  ordinary_ = choice == "mask" || !matches_ordinary_names(*pattern);
}

bool MaskedNames::includes(std::string_view name) const {
  return ordinary_ || (others_ && !is_ordinary_name(name));
}

void number_repeated_names(Value& object, std::span<const std::size_t> masked, Arena& arena) {
  const std::span<Field> fields = object.fields();
  std::unordered_set<std::string_view> taken;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (!std::ranges::binary_search(masked, i)) taken.insert(fields[i].name);
  }
  std::unordered_map<std::string_view, std::size_t> repeats;
  for (const std::size_t i : masked) {
    const std::string_view name = fields[i].name;
    while (!taken.insert(fields[i].name).second) fields[i].name = arena.copy(fmt::format("{}_{}", name, ++repeats[name] + 1));
  }
}

}  // namespace sluice::transform
