// SPDX-License-Identifier: Apache-2.0
// The predicate of `when` and of the filter transform.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

class Condition {
 public:
  // Empty if `key` is absent.
  [[nodiscard]] static std::optional<Condition> read(Options& options, std::string_view key);

  // Whether the record is too incomplete to give the value at a path.
  using Unknown = std::function<bool(const Path&)>;

  // Fails if the record does not decide the condition, for example because it tests an unchanged TOAST value.
  [[nodiscard]] Result<bool> evaluate(Event& event, Arena& arena, const Unknown& unknown = {}) const {
    return test_(event, arena, unknown);
  }
  // Fails if the condition names a field but the payload has no fields.
  [[nodiscard]] Result<void> check_payload(Event& event, Arena& arena) const;
  // Makes evaluate() test the placeholder of an unchanged TOAST value as it is.
  void accept_unchanged() { *accepts_unchanged_ = true; }
  // The payload paths that the condition reads.
  [[nodiscard]] const std::vector<Path>& payload_paths() const { return payload_paths_; }
  [[nodiscard]] bool tests_tombstone() const { return tests_tombstone_; }

 private:
  using Test = std::function<Result<bool>(Event&, Arena&, const Unknown&)>;

  Test compile(const Value& table, const std::string& pointer, Options& parent);
  Test compile_list(Options& options, std::string_view key);
  Test compile_field(Options& options);

  Test test_;
  std::vector<Path> payload_paths_;
  std::shared_ptr<bool> accepts_unchanged_ = std::make_shared<bool>(false);  // shared with the tests
  bool tests_tombstone_ = false;
};

}  // namespace sluice::transform
