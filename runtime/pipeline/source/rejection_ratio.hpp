// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/source/source_batch.hpp"
#include "runtime/plugin/conditions.hpp"

namespace sluice::pipeline {

// Warns while a source dead-letters or skips more of its recent records than failure.dead_letter.max_ratio. Unlike a sink, the source keeps
// running, because its origin may not keep the data.
class RejectionRatio {
 public:
  // Counts a stored batch, and adds, updates or removes the condition.
  void show(const PolledRecords& stored, const config::ConnectorConfig& config, TimestampUs now,
            std::vector<plugin::Condition>& conditions);

 private:
  double rejected_ = 0;
  double total_ = 0;
};

}  // namespace sluice::pipeline
