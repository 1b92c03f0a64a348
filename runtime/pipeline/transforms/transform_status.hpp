// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/pipeline/transforms/lost_changes.hpp"
#include "runtime/pipeline/transforms/step_notices.hpp"

namespace sluice::pipeline {

// What the transforms of all workers of one connector add to its status.
struct TransformStatus {
  TransformStatus(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config)
      : steps(config.secrets), changes(store, clock, config) {}

  StepNotices steps;
  LostChanges changes;
};

}  // namespace sluice::pipeline
