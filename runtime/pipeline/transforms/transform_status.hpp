// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include "runtime/pipeline/health/latency.hpp"
#include "runtime/pipeline/transforms/changed_keys.hpp"
#include "runtime/pipeline/transforms/lost_changes.hpp"
#include "runtime/pipeline/transforms/step_notices.hpp"

namespace sluice::pipeline {

// What the transforms of all workers of one connector add to its status.
struct TransformStatus {
  TransformStatus(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config,
                  std::shared_ptr<ConditionStore> conditions, std::shared_ptr<StageLatencies> stages)
      : steps(config.secrets),
        keys(store, clock, config, conditions),
        changes(store, clock, config, std::move(conditions)),
        latencies(std::move(stages)) {}

  StepNotices steps;
  ChangedKeys keys;
  LostChanges changes;
  std::shared_ptr<StageLatencies> latencies;
};

}  // namespace sluice::pipeline
