// SPDX-License-Identifier: Apache-2.0
// The predicate of `when` and of the filter transform.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

class Condition {
 public:
  // Empty if `key` is absent.
  [[nodiscard]] static std::optional<Condition> read(Options& options, std::string_view key);

  [[nodiscard]] bool holds(Event& event, Arena& arena) const { return test_(event, arena); }
  // The payload paths that the condition reads.
  [[nodiscard]] const std::vector<Path>& payload_paths() const { return payload_paths_; }
  [[nodiscard]] bool tests_tombstone() const { return tests_tombstone_; }

 private:
  using Test = std::function<bool(Event&, Arena&)>;

  Test compile(const Value& table, const std::string& pointer, Options& parent);
  Test compile_list(Options& options, std::string_view key);
  Test compile_field(Options& options);

  Test test_;
  std::vector<Path> payload_paths_;
  bool tests_tombstone_ = false;
};

}  // namespace sluice::transform
