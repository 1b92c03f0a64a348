// SPDX-License-Identifier: Apache-2.0
// The TOML file of `sluice test`, and the comparison of a case's expectations with a result.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/app/commands/transforms/dry_run.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::app {

[[nodiscard]] Result<config::Tree> read_case_file(const std::string& path);
[[nodiscard]] std::optional<std::string> case_text(const config::Tree& table, std::string_view key);
// Whether the table has a key that starts with `expect`.
[[nodiscard]] bool has_expectation(const config::Tree& table);

// What one sink, or the only connector, made of a case's input.
class CaseResult {
 public:
  void add_outputs(const DryRun::Stage& stage, TimestampUs now);
  void add_failure(std::string text) { failures_.push_back(std::move(text)); }
  // Returns how the result differs from the `expect` keys of `table`, or an empty string.
  [[nodiscard]] std::string compare(const config::Tree& table) const;

 private:
  std::map<std::string_view, std::vector<std::string>> lists_;  // by the key that expects them
  std::vector<std::string> failures_;
};

}  // namespace sluice::app
