// SPDX-License-Identifier: Apache-2.0
// Grok: regular expressions with named building blocks, such as `%{IP:client} %{INT:status:integer}`. They run on RE2, in linear time.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace re2 {
class RE2;
}

namespace sluice::transform {

using GrokDefinitions = std::map<std::string_view, std::string_view>;

// The patterns that need no definition.
[[nodiscard]] const GrokDefinitions& builtin_grok_patterns();

class Grok {
 public:
  struct Capture {
    std::vector<std::string> path{};  // of the field, from the outermost name
    std::string_view type{};          // as for cast
  };

  // `definitions` take precedence over the built-in patterns.
  [[nodiscard]] static Result<Grok> compile(std::string_view pattern, const GrokDefinitions& definitions);

  // Empty if the line does not match. The result points into the line, the arena and this object.
  [[nodiscard]] Result<std::optional<Value>> match(std::string_view line, Arena& arena) const;

 private:
  std::shared_ptr<const re2::RE2> regex_;
  std::vector<Capture> captures_;  // one per group
};

}  // namespace sluice::transform
