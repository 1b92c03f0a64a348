// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/entry/record.hpp"
#include "runtime/changes/loss.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/transforms/change_finder.hpp"
#include "runtime/plugin/conditions.hpp"
#include "runtime/plugin/table_set.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Raises a lasting condition for each table whose change events a connector's transforms have failed, so that a copy of it is wrong. An
// event of a newer snapshot resolves it. Debezium's own events do not show a snapshot, and no snapshot brings back an outbox's deleted
// rows, so those conditions need an acknowledgement. So do all once the connector has no transforms, because nothing then observes its
// events. Thread-safe.
class LostChanges {
 public:
  struct Observation {
    std::string_view table_header;  // see changes::TableMention
    bool lost = false;
    bool table_is_gone = false;
    bool removes_rows = false;            // a lost delete or truncate event in Debezium's envelope
    std::optional<RecordView> foreign{};  // a lost record that is not from one of Sluice's change sources
  };

  LostChanges(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config,
              std::shared_ptr<ConditionStore> conditions);

  // Appends the record's observation, if it is lost, or is a change event or marker that differs from the last one. The record's bytes must
  // outlive the observation.
  static void observe(const RecordView& record, bool lost, std::vector<Observation>& out);

  // Applies the configuration to the loaded conditions, and moves the list of release 0.2 into them. Blocks; an error is retryable.
  [[nodiscard]] Result<void> start();
  // Repeats start() once the dead-letter partition is online, if it was not. Otherwise returns at once.
  void start_if_missed();
  // Stores the effect of the observations. Call it before their records are settled. Blocks if the conditions change.
  [[nodiscard]] Result<void> note(const std::vector<Observation>& observations);
  // Removes this class's conditions whose source no longer lists the table. Only some streams have a marker for that. `tables_of` returns
  // no tables for a source that is not running.
  static void omit_dropped_tables(std::vector<plugin::Condition>& conditions,
                                  const std::function<std::vector<plugin::TableStatus>(const std::string&)>& tables_of);

 private:
  using Loss = changes::Loss;

  [[nodiscard]] Result<void> migrate();
  void apply(const Observation& seen);
  // `found_us` is 0 for a new loss.
  void raise(const Loss& loss, std::int64_t found_us = 0);
  void raise_lasting(const std::string& source, const std::string& table);

  const store::Store& store_;
  const Clock& clock_;
  const std::shared_ptr<ConditionStore> conditions_;
  const std::string connector_;
  const std::int64_t acknowledged_us_;
  const bool has_transforms_;
  const bool routes_outbox_;
  ChangeFinder finder_;
  std::atomic<bool> missed_start_{false};
};

}  // namespace sluice::pipeline
