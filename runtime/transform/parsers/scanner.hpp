// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>

#include "codec/value/value.hpp"

namespace sluice::transform {

// Consumes a line from the front.
struct Scanner {
  std::string_view rest;

  bool take(std::string_view prefix) {
    if (!rest.starts_with(prefix)) return false;
    rest.remove_prefix(prefix.size());
    return true;
  }

  // At most `count` bytes.
  std::string_view first(std::size_t count) {
    const std::string_view taken = rest.substr(0, count);
    rest.remove_prefix(taken.size());
    return taken;
  }

  std::string_view until(std::string_view stops) { return first(stops.size() == 1 ? rest.find(stops[0]) : rest.find_first_of(stops)); }
  void skip_blanks() { first(rest.find_first_not_of(" \t")); }

  // The text up to the next space, which is consumed too.
  std::string_view word() {
    const std::string_view taken = first(rest.find(' '));
    take(" ");
    return taken;
  }

  // The text between quotes, still escaped.
  std::optional<std::string_view> quoted(char quote = '"') {
    if (!rest.starts_with(quote)) return std::nullopt;
    for (std::size_t at = rest.find(quote, 1); at != std::string_view::npos; at = rest.find(quote, at + 1)) {
      const std::size_t backslashes = at - 1 - rest.find_last_not_of('\\', at - 1);
      if (backslashes % 2 == 0) return first(at + 1).substr(1, at - 1);
    }
    return std::nullopt;
  }
};

// Removes the backslash before each of `escaped`. Other backslashes stay.
[[nodiscard]] inline std::string_view unescape(std::string_view text, std::string_view escaped, Arena& arena) {
  if (!text.contains('\\')) return text;
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\' && at + 1 < text.size() && escaped.contains(text[at + 1])) ++at;
    out += text[at];
  }
  return arena.copy(out);
}

[[nodiscard]] inline std::string_view trim_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// Logs write "-" for a missing value.
[[nodiscard]] inline Value string_or_null(std::string_view text) {
  return text.empty() || text == "-" ? Value() : Value::string(text);
}

// Turns the values of each repeated field name into one array. No value may be an array before.
void group_repeated(Value& object, Arena& arena);

}  // namespace sluice::transform
