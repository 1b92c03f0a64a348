// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::pipeline {

// Before release 0.6, a step left a record's key alone unless it named the key. This raises a lasting condition when a step changes the
// keys of a connector that ran before, because its destination may hold rows under the old keys. Thread-safe.
class ChangedKeys {
 public:
  // `store`, `clock` and `config` outlive every call.
  ChangedKeys(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config,
              std::shared_ptr<ConditionStore> conditions)
      : store_(store), clock_(clock), config_(config), conditions_(std::move(conditions)) {}

  // Stores whether the connector ran before. Call it before the connector stores a position. Blocks; an error is retryable.
  [[nodiscard]] Result<void> start();
  void note(const std::vector<transform::FieldReport>& reports);

 private:
  [[nodiscard]] Result<bool> has_position() const;

  const store::Store& store_;
  const Clock& clock_;
  const config::ConnectorConfig& config_;
  const std::shared_ptr<ConditionStore> conditions_;
  std::mutex start_mutex_;
  std::atomic<std::int64_t> upgraded_us_{0};  // 0 if the connector has no older position
};

}  // namespace sluice::pipeline
