// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/toml/toml_nesting.hpp"

#include <string>

namespace sluice::config {
namespace {

// Returns the offset after the string that opens at `at`.
std::size_t skip_toml_string(std::string_view toml, std::size_t at) {
  const char quote = toml[at];
  std::string delimiter(3, quote);
  if (!toml.substr(at).starts_with(delimiter)) delimiter.resize(1);
  for (at += delimiter.size(); at < toml.size(); ++at) {
    if (quote == '"' && toml[at] == '\\') {
      ++at;
    } else if (toml.substr(at).starts_with(delimiter)) {
      // A multi-line string may end in quotes of its own.
      return delimiter.size() == 1 ? at + 1 : toml.find_first_not_of(quote, at);
    }
  }
  return toml.size();
}

}  // namespace

std::optional<std::size_t> find_excess_nesting(std::string_view toml) {
  std::size_t parts = 1;
  std::size_t brackets = 0;
  for (std::size_t at = 0; at < toml.size();) {
    const char c = toml[at];
    if (c == '"' || c == '\'' || c == '#') {
      at = c == '#' ? toml.find('\n', at) : skip_toml_string(toml, at);
      continue;
    }
    if (c == '.') ++parts;
    if (c == '=' || c == ',' || c == '\n') parts = 1;
    if (c == '[' || c == '{') ++brackets;
    if ((c == ']' || c == '}') && brackets > 0) --brackets;
    if (parts > kNestingMax || brackets > kNestingMax) return at;
    ++at;
  }
  return std::nullopt;
}

}  // namespace sluice::config
