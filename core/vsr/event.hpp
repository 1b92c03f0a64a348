// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

#include "core/vsr/effects.hpp"
#include "core/vsr/message.hpp"

namespace sluice::vsr {

// Time has come; see Replica::next_deadline(). A host that knows the load and health of the nodes adapts the replica's Timing with these
// fields, which hold until the next tick. Safety depends on none of them.
struct Tick {
  std::uint32_t slowdown = 1;                // multiplies the intervals of heartbeats and repeated requests
  std::uint32_t commit_patience = 1;         // multiplies the time for which a primary leads without committing
  std::uint32_t disk_patience = 1;           // multiplies the time for which it leads while its own disk lags
  std::chrono::milliseconds entry_resend{};  // a primary repeats entries only after this long without a commit or a repetition
  bool may_vote = true;                      // once the election timeout has passed
};
// An entry that the host stamped as Replica::next_stamp() says.
struct Proposed {
  Header header;
};
// This entry and everything below it is in the log as durably as the entries ask for. Of an older epoch, it says nothing.
struct EntryDurable {
  OpId entry;
  LogEpoch epoch;
};
// The truncation that began this epoch is durable, and of what it leaves of the log everything up to `durable`.
struct Truncated {
  LogEpoch epoch;
  Op durable;
};
// The host has made a checkpoint, and it is durable. Entries up to `gone_to`, which it covers, are no longer in the log.
struct Checkpointed {
  Checkpoint checkpoint;
  Op gone_to;
};
// All chunks of a checkpoint that came from another replica are durable, beside the state in use. Whole: its digest is the right one.
struct Staged {
  U128 digest;
  bool whole = false;
};
// The installation that began this epoch is done and durable.
struct Installed {
  LogEpoch epoch;
};
// Whether this node should lead, as far as the host can tell: its clock is near those of the others, its disk has room. Until told
// otherwise it should.
struct Fitness {
  bool fit = true;
};
// A write or a sync of the log or the state failed: nothing leaves this replica any more.
struct Fenced {};

using Event = std::variant<Tick, Message, Proposed, EntryDurable, Truncated, Checkpointed, Staged, Installed, Fitness, Fenced>;

}  // namespace sluice::vsr
