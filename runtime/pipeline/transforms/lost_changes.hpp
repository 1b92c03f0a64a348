// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/entry/record.hpp"
#include "runtime/pipeline/transforms/change_finder.hpp"
#include "runtime/plugin/conditions.hpp"
#include "runtime/plugin/table_set.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// The tables of a change source whose events a connector's transforms have failed, so that a copy of them is wrong. A table stays listed
// until an event of a newer snapshot passes. Debezium's own events do not show that, and no snapshot brings back an outbox's deleted rows,
// so their tables stay until the operator acknowledges them. So do all tables once the connector has no transforms, because nothing then
// observes its events. The list is a source state in the connector's dead-letter partition, so it outlasts restarts. Thread-safe.
class LostChanges {
 public:
  struct Observation {
    std::string_view table_header;  // sluice.table or sluice.capture
    bool lost = false;
    bool table_is_gone = false;
    bool removes_rows = false;            // a lost delete or truncate event in Debezium's envelope
    std::optional<RecordView> foreign{};  // a lost record that is not from one of Sluice's change sources
  };

  LostChanges(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config);

  // Appends the record's observation, if it is lost, or is a change event or marker that differs from the last one. The record's bytes must
  // outlive the observation.
  static void observe(const RecordView& record, bool lost, std::vector<Observation>& out);

  // Reads the stored list when a worker starts. Blocks; an error is retryable.
  [[nodiscard]] Result<void> load();
  // Repeats load() now and then if it found the dead-letter partition offline. Otherwise returns at once.
  void load_if_missed();
  // Stores the effect of the observations. Call it before their records are settled. Blocks if the list changes.
  [[nodiscard]] Result<void> note(const std::vector<Observation>& observations);
  [[nodiscard]] std::vector<plugin::Condition> conditions() const;
  // Removes those of conditions() whose source no longer lists the table. Only some streams have a marker for that. `tables_of` returns
  // no tables for a source that is not running.
  static void omit_dropped_tables(std::vector<plugin::Condition>& conditions,
                                  const std::function<std::vector<plugin::TableStatus>(const std::string&)>& tables_of);

 private:
  struct Loss {
    std::string table{};  // with its schema
    std::string source{};
    std::string origin{};
    std::int64_t version = 0;  // of the snapshot that the lost event followed
    std::int64_t since_us = 0;
    bool needs_truncate = false;  // a snapshot without a truncate event leaves the removed rows in the copy
    bool is_lasting = false;      // an acknowledgement ends it; no lost event is later than since_us
    bool is_outbox = false;

    [[nodiscard]] std::string name() const;
  };
  using Losses = std::map<std::string, Loss>;  // by name()

  [[nodiscard]] static Losses decode(const std::optional<client::SourceState>& state);
  [[nodiscard]] static std::string encode(const Losses& losses);
  // Reads the stored list, unless that was done recently.
  [[nodiscard]] Result<void> refresh();
  // Reads the stored list, and writes it if `edit` returns true.
  [[nodiscard]] Result<void> update(const std::function<bool(Losses&)>& edit);
  // These two return whether `losses` has changed.
  bool make_lasting(Losses& losses) const;
  bool apply(const std::vector<Observation>& observations, const std::set<std::string>& foreign_tables, Losses& losses) const;
  void add_lasting(const std::string& source, const std::string& table, Losses& losses) const;
  // An acknowledgement never covers a later loss, whatever the clock says.
  [[nodiscard]] std::int64_t unacknowledged_now_us() const;
  [[nodiscard]] bool is_acknowledged(const Loss& loss) const { return loss.is_lasting && loss.since_us < acknowledged_us_; }
  [[nodiscard]] std::string hint_for(const Loss& loss) const;
  [[nodiscard]] Losses copy() const;
  void replace(Losses losses);

  const store::Store& store_;
  const Clock& clock_;
  const std::string connector_;
  const std::int64_t acknowledged_us_;
  const bool has_transforms_;
  const bool routes_outbox_;
  ChangeFinder finder_;
  std::atomic<Clock::Monotonic> load_again_at_{Clock::Monotonic::max()};
  std::mutex store_mutex_;  // held during a call of the store; taken before mutex_
  std::optional<Clock::Monotonic> read_at_;
  mutable std::mutex mutex_;
  Losses losses_;
};

}  // namespace sluice::pipeline
