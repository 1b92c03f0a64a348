// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/name_pattern.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace sluice::cdc {

std::optional<NamePattern> NamePattern::parse(std::string_view text, Syntax syntax) {
  const char mark = syntax == Syntax::kMysql ? '`' : '"';
  NamePattern pattern;
  pattern.globs_.emplace_back();
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    std::string& glob = pattern.globs_.back();
    if (c == mark && !(quoted && text.substr(i + 1).starts_with(mark))) {
      quoted = !quoted;
    } else if (quoted || c == '[' || c == '\\') {
      glob.append({'\\', c});
      if (c == mark) ++i;
    } else if (c == '.') {
      pattern.globs_.emplace_back();
    } else if (c != ' ') {
      pattern.has_wildcard_ = pattern.has_wildcard_ || c == '*' || c == '?';
      glob += syntax == Syntax::kStandard && c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    }
  }
  if (quoted || std::ranges::any_of(pattern.globs_, &std::string::empty)) return std::nullopt;
  return pattern;
}

std::string NamePattern::part(std::size_t index) const {
  const std::string& glob = globs_.at(index);
  std::string name;
  for (std::size_t i = 0; i < glob.size(); ++i) name += glob[glob[i] == '\\' ? ++i : i];
  return name;
}

bool NamePattern::matches(std::initializer_list<std::string_view> name) const {
  return globs_.size() <= name.size() &&
         std::equal(globs_.rbegin(), globs_.rend(), std::rbegin(name), [](const std::string& glob, std::string_view part) {
           return fnmatch(glob.c_str(), std::string(part).c_str(), 0) == 0;
         });
}

}  // namespace sluice::cdc
