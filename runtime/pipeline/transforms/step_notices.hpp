// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "runtime/plugin/conditions.hpp"

namespace sluice::transform {
struct FieldReport;
struct ToleratedFailure;
}  // namespace sluice::transform

namespace sluice::pipeline {

// Turns what a connector's steps did not do into conditions: fields that no worker has found yet, and failures that `on_error` absorbed.
// Thread-safe.
class StepNotices {
 public:
  explicit StepNotices(std::vector<std::string> secrets) : secrets_(std::move(secrets)) {}

  // Both return the conditions that the call has raised.
  std::vector<plugin::Condition> note(const std::vector<transform::FieldReport>& reports, TimestampUs now);
  std::vector<plugin::Condition> note(const std::vector<transform::ToleratedFailure>& failures, TimestampUs now);
  [[nodiscard]] std::vector<plugin::Condition> conditions() const;

 private:
  struct Notice {
    plugin::Condition condition{};
    std::uint64_t records = 0;
    bool has_suggestion = false;
    bool cleared = false;
  };

  [[nodiscard]] std::string printable(const std::string& text) const;

  const std::vector<std::string> secrets_;
  mutable std::mutex mutex_;
  std::map<std::string, Notice> notices_;  // by subject
};

}  // namespace sluice::pipeline
