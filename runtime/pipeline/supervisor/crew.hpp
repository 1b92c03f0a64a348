// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "runtime/pipeline/sink/blocking_record.hpp"
#include "runtime/pipeline/supervisor/runner.hpp"

namespace sluice::pipeline {

// All instances of one connector, as many as `workers` says: each of a sink with its share of the partitions, of a source with its share of
// the splits. Immutable, so any thread may use it.
class Crew {
 public:
  // `context` is everybody's, but for board, share, roster, outcomes and dead letters, which the crew makes.
  // `held_back`: as of its runners.
  Crew(const WorkerContext& context, bool paused, const std::optional<plugin::Outcome>& held_back = std::nullopt);

  [[nodiscard]] const std::vector<std::shared_ptr<Runner>>& runners() const { return runners_; }
  // Who takes what is not shared out: dead letters that come again.
  [[nodiscard]] Runner& first() const { return *runners_.front(); }
  [[nodiscard]] const config::ConnectorConfig& config() const { return first().config(); }

  [[nodiscard]] Epoch placement() const { return first().placement(); }
  [[nodiscard]] ConnectorStatus snapshot() const;
  [[nodiscard]] ConditionStore& conditions() const { return *conditions_; }
  [[nodiscard]] BlockingRecord& blocking_record() const { return *blocking_record_; }
  [[nodiscard]] bool paused() const { return first().paused(); }
  void set_paused(bool paused) const;
  [[nodiscard]] bool is_restarting() const;
  [[nodiscard]] bool abandoned() const;

 private:
  std::shared_ptr<SplitRoster> roster_;
  std::shared_ptr<ConditionStore> conditions_;
  std::shared_ptr<StageLatencies> latencies_ = std::make_shared<StageLatencies>();
  std::shared_ptr<BlockingRecord> blocking_record_ = std::make_shared<BlockingRecord>();
  std::shared_ptr<TransformStatus> transform_status_;
  std::vector<std::shared_ptr<Runner>> runners_;
};

// What the instances of a connector show together: sums, the state that needs most attention, the latest error, all partitions. The
// counters of the plugin are added up, too. At least one. Of a source without what its roster knows.
[[nodiscard]] ConnectorStatus merged(const std::vector<ConnectorStatus>& instances);

}  // namespace sluice::pipeline
