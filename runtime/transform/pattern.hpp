// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <re2/re2.h>

#include <sluice/utf8.hpp>

#include "runtime/transform/options.hpp"

namespace sluice::transform {

// Debian 13's RE2 takes an absl::string_view, to which std::string_view does not convert.
[[nodiscard]] inline re2::StringPiece for_re2(std::string_view text) {
  return {text.data(), text.size()};
}

// No part of a pattern matches a byte that is not UTF-8. This returns the text with the control character SUB for each such byte, which
// `.`, `\S` and `[^x]` match. Offsets stay the same. The result points into `text` or `scratch`.
[[nodiscard]] inline std::string_view matchable(std::string_view text, std::string& scratch) {
  if (is_utf8(text)) return text;
  scratch = text;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = utf8_character_bytes(text.substr(at));
    if (length == 0) scratch[at] = '\x1A';
    at += length == 0 ? 1 : length;
  }
  return scratch;
}

// Compiles the regular expression at `key`, and reports a syntax error there.
[[nodiscard]] inline std::shared_ptr<const RE2> read_pattern(Options& options, std::string_view key) {
  auto pattern = std::make_shared<const RE2>(std::string(options.text(key)), RE2::Quiet);
  if (!pattern->ok()) {
    const char* const hint = pattern->error_arg().starts_with("(?<") ? "; write a named group as (?P<name>...); RE2 has no lookbehind" : "";
    options.reject(key, "invalid regular expression: " + pattern->error() + hint);
  }
  return pattern;
}

}  // namespace sluice::transform
