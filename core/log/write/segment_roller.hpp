// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "core/log/log_io.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/log_syncer.hpp"
#include "core/log/write/zero_filler.hpp"

namespace sluice::log {

// Starts new segments and seals completed ones. In a replicated log a completed segment stays unsealed until the first entry of its
// successor is committed, because a truncation may reopen it. A roll waits for the previous seal, so at most two segments are unsealed.
class SegmentRoller {
 public:
  // Moves the files of the unsealed segment, if there is one, out of `recovered`.
  SegmentRoller(LogIo& io, SegmentList& segments, LogSyncer& syncer, ZeroFiller& zeros, WriteScheduler& scheduler, RecoveredLog& recovered);

  [[nodiscard]] Op committed() const { return committed_; }
  void commit(Op op) { committed_ = op; }

  [[nodiscard]] bool is_rolling() const { return rolling_; }
  // Does nothing while a sync, a seal or zero-filling is outstanding.
  void start_roll();
  // True from the start of a roll until one succeeds. The next segment's files may exist then.
  [[nodiscard]] bool has_partial_roll() const { return partial_roll_; }
  void forget_partial_roll() { partial_roll_ = false; }

  [[nodiscard]] bool is_sealing() const { return sealing_; }
  [[nodiscard]] bool seal_is_due() const { return unsealed_ && !awaits_commit(); }
  void start_seal();
  // True if nothing will be written to the segment any more.
  [[nodiscard]] bool is_sealed(const Segment& segment) const;

  // True if the previous segment cannot be sealed until more is committed.
  [[nodiscard]] bool awaits_commit() const { return unsealed_ && io_.options().replicated && committed_ < segments_.active().first_op(); }
  // The oldest segment that a truncation may reach.
  [[nodiscard]] const Segment& first_open() const { return awaits_commit() ? segments_.previous() : segments_.active(); }
  // These two require awaits_commit(). reopen_previous() makes that segment active again and returns its newest frontier slot.
  [[nodiscard]] const SegmentFiles& previous_files() const { return *unsealed_->files; }
  [[nodiscard]] std::size_t reopen_previous();

 private:
  struct Unsealed {
    std::shared_ptr<const SegmentFiles> files;
    Op first_op;
    LogPoint end;
    std::size_t newest_slot = 0;
  };
  struct Roll;

  void on_rolled(Roll& roll, Persisted outcome);

  LogIo& io_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  ZeroFiller& zeros_;
  WriteScheduler& scheduler_;
  Op committed_;
  std::optional<Unsealed> unsealed_;  // empty while it is being sealed
  bool rolling_ = false;
  bool partial_roll_ = false;
  bool sealing_ = false;
};

}  // namespace sluice::log
