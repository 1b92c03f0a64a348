// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <utility>

#include "core/log/entry_log.hpp"
#include "core/node/group/call_tracker.hpp"
#include "core/node/group/group_driver.hpp"
#include "core/node/group/proposal_queue.hpp"
#include "core/node/group/state_machine.hpp"

namespace sluice::node {

class StateTransfer;

// Deletes the segments that retention has released, one batch at a time. In a replicated group it first offers the peers a checkpoint
// that covers those segments.
class SegmentRemover {
 public:
  // `transfer` is null in a group with a single replica.
  SegmentRemover(log::EntryLog& log, StateMachine& machine, const GroupDriver& driver, const ProposalQueue& proposals, CallTracker& calls,
                 StateTransfer* transfer)
      : log_(log), machine_(machine), driver_(driver), proposals_(proposals), calls_(calls), transfer_(transfer) {}

  // See GroupHost::drop_before().
  void drop_before(Offset floor, Op last);

 private:
  void remove(Offset floor, Op last, Op covered);

  log::EntryLog& log_;
  StateMachine& machine_;
  const GroupDriver& driver_;
  const ProposalQueue& proposals_;
  CallTracker& calls_;
  StateTransfer* transfer_;
  bool busy_ = false;
  std::optional<std::pair<Offset, Op>> next_;  // requested while busy
};

}  // namespace sluice::node
