// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/java_regex.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::transform {

std::optional<std::string> in_re2_syntax(std::string_view java) {
  std::string out;
  bool is_in_class = false;
  while (!java.empty()) {
    std::size_t length = java.front() == '\\' ? 2 : 1;
    if (java.starts_with("\\Q")) length = std::min(java.find("\\E"), java.size());
    if (java.starts_with("\\C") || java.starts_with("\\0") || (is_in_class && (java.front() == '[' || java.starts_with("&&"))))
      return std::nullopt;
    if (!is_in_class && java.starts_with("(?") && java.substr(2, java.find_first_of(":)<") - 2).contains('U')) return std::nullopt;
    if (!is_in_class && java.starts_with("(?<") && !java.starts_with("(?<=") && !java.starts_with("(?<!")) {
      out += "(?P";
      java.remove_prefix(2);
    }
    if (java.front() == '[' || java.front() == ']') is_in_class = java.front() == '[';
    out += java.substr(0, length);
    java.remove_prefix(std::min(length, java.size()));
  }
  return out;
}

std::expected<std::shared_ptr<const RE2>, std::string> compile_java_regex(std::string_view java) {
  const auto translated = in_re2_syntax(java);
  if (!translated)
    return std::unexpected("has a nested character class, an intersection, an octal escape or the flag U, which are not supported");
  auto pattern = std::make_shared<const RE2>(*translated, RE2::Quiet);
  if (pattern->ok()) return pattern;
  return std::unexpected(
      fmt::format("is not supported: {}. RE2 has no lookaround, backreferences or possessive quantifiers", pattern->error()));
}

}  // namespace sluice::transform
