// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <re2/re2.h>

#include "runtime/transform/options.hpp"

namespace sluice::transform {

// Debian 13's RE2 takes an absl::string_view, to which std::string_view does not convert.
[[nodiscard]] inline re2::StringPiece for_re2(std::string_view text) {
  return {text.data(), text.size()};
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
