// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "core/log/entry_log.hpp"
#include "core/node/group/group_driver.hpp"
#include "core/node/group/proposal_queue.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// Makes the local log follow a replica that has peers. It appends the entries that the replica accepts, performs the truncations that it
// decides, and reports back which entries are durable.
class ReplicaLogWriter {
 public:
  class Driver : public GroupDriver {
   public:
    // True while a state record of the replica is not durable yet. Nothing may be appended meanwhile.
    [[nodiscard]] virtual bool is_recording() const = 0;
    // Publishes the log's acknowledged watermark.
    virtual void store_witness() = 0;
    // The newest segment has changed. `since` is the timestamp of its first entry.
    virtual void on_active_segment(std::optional<TimestampUs> since) = 0;
    // An append has completed.
    virtual void on_durable(const Result<void>& outcome) = 0;
  };

  ReplicaLogWriter(log::EntryLog& log, Driver& driver, const vsr::Replica& replica, const ProposalQueue& proposals);

  // Takes one step, which may enable another. Returns false if there was nothing to do.
  [[nodiscard]] bool advance() { return report_durable() || append_accepted() || start_truncation(); }
  void schedule(const vsr::Truncation& truncation);
  // Publishes the acknowledged watermark if it is stale and may be published now.
  void update_witness();
  [[nodiscard]] Op durable() const { return durable_; }
  // True if the log ends with the replica's newest entry, so that a new entry can be stamped from it.
  [[nodiscard]] bool is_caught_up() const { return !truncating_ && log_.head().op == replica_.held(); }

 private:
  [[nodiscard]] bool report_durable();
  [[nodiscard]] bool append_accepted();
  [[nodiscard]] bool start_truncation();
  // `epoch` is empty for a truncation that the replica did not ask for.
  void truncate(const vsr::OpId& to, std::optional<vsr::LogEpoch> epoch);
  void on_truncated(std::optional<vsr::LogEpoch> epoch, const Result<void>& outcome);

  log::EntryLog& log_;
  Driver& driver_;
  const vsr::Replica& replica_;
  const ProposalQueue& proposals_;
  Op durable_;
  std::optional<vsr::Truncation> scheduled_;
  bool truncating_ = false;
  bool ends_with_empty_segment_;
  bool witness_stale_ = true;
};

}  // namespace sluice::node
