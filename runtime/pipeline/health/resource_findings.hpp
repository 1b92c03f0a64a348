// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "runtime/base/logging.hpp"
#include "runtime/pipeline/health/resource_report.hpp"
#include "runtime/pipeline/status.hpp"

namespace sluice::pipeline {

// The latest results of one connector's periodic checks. It logs each warning and error when it first appears. Thread-safe.
class ResourceFindings {
 public:
  explicit ResourceFindings(const std::string& connector) : log_(connector) {}

  void set_certificates(std::vector<plugin::Condition> conditions, TimestampUs now);
  // `is_running` is the connector's state during the check. The gauges of a running connector's instance are newer than any report.
  void set_report(ResourceReport report, bool is_running, TimestampUs now);
  // Keeps the last report, and shows why there is no newer one.
  void set_failure(const std::string& reason, TimestampUs now);
  // The connector has started or ceased to run.
  void note_state_change();

  // Whether the connector's own check has found a problem or has failed.
  [[nodiscard]] bool needs_recheck() const;
  void add_to(ConnectorStatus& status) const;

 private:
  // Keeps the start time of each condition that stays. The caller holds mutex_.
  void replace(std::vector<plugin::Condition>& current, std::vector<plugin::Condition> next, TimestampUs now) const;

  logging::Logger log_;
  mutable std::mutex mutex_;
  std::vector<plugin::Condition> certificates_;
  ResourceReport report_;
  std::vector<plugin::Condition> failure_;  // at most one
  bool overrides_gauges_ = false;
};

}  // namespace sluice::pipeline
