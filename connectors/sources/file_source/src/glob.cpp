// SPDX-License-Identifier: Apache-2.0
#include "glob.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <stdexcept>

namespace sluice::file_source {
namespace {

constexpr std::size_t kMaxPatternBytes = 4096;
constexpr std::size_t kMaxAlternatives = 256;

std::vector<std::string> split_path(std::string_view path) {
  std::vector<std::string> components;
  for (std::size_t start = 0; start <= path.size();) {
    const std::size_t end = std::min(path.find('/', start), path.size());
    components.emplace_back(path.substr(start, end - start));
    start = end + 1;
  }
  return components;
}

// Returns the positions of the braces and commas of an outermost group, or nothing. As in a shell, braces without a comma are literal.
std::vector<std::size_t> find_brace_group(std::string_view pattern) {
  std::vector<std::vector<std::size_t>> open;
  std::vector<std::size_t> group;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (c == '\\') ++at;
    if (c == '{') open.emplace_back();
    if (open.empty() || (c != '{' && c != ',' && c != '}')) continue;
    open.back().push_back(at);
    if (c != '}') continue;
    if (open.back().size() > 2) group = open.back();
    open.pop_back();
  }
  return group;
}

}  // namespace

std::vector<Glob> Glob::parse(const std::string& pattern, bool match_hidden) {
  if (pattern.size() > kMaxPatternBytes) throw std::invalid_argument(fmt::format("the pattern is longer than {} bytes", kMaxPatternBytes));
  if (pattern.find('\0') != std::string::npos) throw std::invalid_argument("the pattern contains a NUL character");
  std::vector<Glob> globs;
  for (std::vector<std::string> pending{pattern}; !pending.empty();) {
    const std::string text = std::move(pending.back());
    pending.pop_back();
    const std::vector<std::size_t> group = find_brace_group(text);
    if (group.empty()) globs.push_back(Glob(text, match_hidden));
    for (std::size_t i = group.size(); i > 1; --i) {
      const std::size_t start = group[i - 2] + 1;
      pending.push_back(text.substr(0, group.front()).append(text, start, group[i - 1] - start).append(text, group.back() + 1));
    }
    if (globs.size() + pending.size() > kMaxAlternatives) {
      throw std::invalid_argument(fmt::format("the braces expand to more than {} patterns", kMaxAlternatives));
    }
  }
  return globs;
}

std::string Glob::escape(std::string_view literal) {
  std::string pattern;
  for (const char c : literal) {
    if (std::string_view("*?[]{},\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

Glob::Glob(std::string_view pattern, bool match_hidden) : components_(split_path(pattern)), match_hidden_(match_hidden) {
  if (components_.back() == "**") components_.emplace_back("*");
}

void Glob::enter(States& states, std::size_t index) const {
  while (states.insert(index).second && index < components_.size() && components_[index] == "**") ++index;
}

Glob::States Glob::after(std::string_view path) const {
  States states;
  enter(states, 0);
  for (const std::string& name : split_path(path)) states = step(states, name, true);
  return states;
}

Glob::States Glob::step(const States& states, const std::string& name, bool descend) const {
  States next;
  for (const std::size_t index : states) {
    if (index == components_.size() || ::fnmatch(components_[index].c_str(), name.c_str(), match_hidden_ ? 0 : FNM_PERIOD) != 0) continue;
    if (components_[index] != "**") {
      enter(next, index + 1);
    } else if (descend) {
      enter(next, index);
    }
  }
  return next;
}

bool Glob::expects_literal(const States& states, std::string& name) const {
  if (states.size() != 1 || is_match(states)) return false;
  const std::string& pattern = components_[*states.begin()];
  name.clear();
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    if (pattern[at] == '*' || pattern[at] == '?' || pattern[at] == '[') return false;
    if (pattern[at] == '\\' && at + 1 < pattern.size()) ++at;
    name += pattern[at];
  }
  return true;
}

}  // namespace sluice::file_source
