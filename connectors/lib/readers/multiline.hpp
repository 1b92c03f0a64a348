// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <sluice/binding.hpp>

namespace re2 {
class RE2;
}

namespace sluice::readers {

struct MultilineConfig {
  std::string start_pattern;
  std::string continue_pattern;
  Duration timeout{0};
  std::uint32_t max_lines = 0;
  bool unwrap_containers = false;

  static void bind(Binding<MultilineConfig>& b);
};

// Decides which lines belong to the record before them. Copies share the compiled pattern.
class MultilineRule {
 public:
  MultilineRule() = default;
  // Throws ConfigError.
  explicit MultilineRule(const MultilineConfig& config);

  [[nodiscard]] bool enabled() const { return pattern_ != nullptr; }
  // Whether the rule needs the whole lines of a container log that was detected.
  [[nodiscard]] bool sees_wrappers() const { return enabled() && !unwraps_containers_; }
  [[nodiscard]] Duration timeout() const { return timeout_; }
  [[nodiscard]] bool continues(std::string_view line) const;
  // The setting that keeps a record of that many lines from growing, or "".
  [[nodiscard]] std::string_view exceeded_limit(std::uint32_t lines) const { return lines < max_lines_ ? "" : "`multiline.max_lines`"; }

 private:
  std::shared_ptr<const re2::RE2> pattern_;
  bool match_continues_ = false;
  bool unwraps_containers_ = false;
  std::uint32_t max_lines_ = 0;
  Duration timeout_{0};
};

}  // namespace sluice::readers
