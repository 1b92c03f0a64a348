// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

// Text with `{path}` placeholders. `{{` and `}}` are literal braces. `{field.PATH}` and `{header.NAME}` work as in the templates of sinks,
// unless the payload has a field at that whole path.
class TextTemplate {
 public:
  TextTemplate(std::string_view text, Options& options, std::string_view key);
  // Fails if a value is missing, null or an unchanged TOAST value.
  [[nodiscard]] Result<std::string_view> render(Event& event, Arena& arena) const;
  // True if the template has placeholders and each names an unchanged TOAST value, so that its result has not changed either.
  [[nodiscard]] bool reads_only_unchanged(Event& event, Arena& arena) const;
  // The text with "x" for each placeholder.
  [[nodiscard]] std::string sample() const;

 private:
  struct Placeholder {
    Path path;
    std::optional<Path> field{};
    std::string header{};

    [[nodiscard]] Result<Value> resolve(Event& event, Arena& arena) const;
  };

  std::vector<std::string> literals_{""};  // one more than placeholders_
  std::vector<Placeholder> placeholders_;
};

}  // namespace sluice::transform
