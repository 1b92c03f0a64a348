// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <functional>
#include <optional>

#include "core/base/lifetime.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/call_tracker.hpp"
#include "core/node/group/group_driver.hpp"
#include "core/node/group/state_machine.hpp"
#include "core/node/replication/peer_outbox.hpp"
#include "core/node/replication/transfer_files.hpp"

namespace sluice::node {

// Catches up a replica that needs entries which retention has deleted. The sender keeps a checkpoint for the end of each segment, offers
// it before that segment is deleted, and serves it in chunks. The receiver collects, verifies and stores the chunks.
class StateTransfer {
 public:
  StateTransfer(log::EntryLog& log, StateMachine& machine, GroupDriver& driver, CallTracker& calls, PeerOutbox& outbox, TransferFiles files,
                const FoundReplica& found);

  // Called before each entry is applied. Keeps a checkpoint if the entry starts a segment.
  void before_apply(const entry::EntryHeader& next);
  // Offers the newest kept checkpoint that covers only offsets below `floor` and ops up to `op_max`. `done` gets the op up to which
  // segments may be deleted, or nothing after a failure. It may run inside the call.
  void offer_below(Offset floor, Op op_max, std::move_only_function<void(std::optional<Op>)> done);
  void serve(const vsr::ServingChunks& request);

  // Adds a received chunk. The replica is told the result once the last one is stored.
  void stage(const vsr::Staging& staging, Bytes chunk);
  void discard_staged() { staged_ = {}; }

 private:
  void keep(const entry::EntryHeader& last);
  void announce(const vsr::Checkpoint& checkpoint);
  void on_chunks_read(const vsr::ServingChunks& request, Result<ByteVector> found);
  void on_stored(const U128& digest, const Result<void>& outcome);
  void report_staged(const U128& digest, bool whole);
  void warn_once(const Error& error, const char* activity);

  log::EntryLog& log_;
  StateMachine& machine_;
  GroupDriver& driver_;
  CallTracker& calls_;
  PeerOutbox& outbox_;
  TransferFiles files_;
  std::array<vsr::Checkpoint, 2> offered_{};  // newest first; a peer may finish fetching the older one
  std::optional<entry::EntryHeader> last_applied_;
  std::array<bool, vsr::kReplicasMax> reading_{};  // by peer
  ByteVector staged_;
  bool warned_ = false;
  Lifetime lifetime_;
};

}  // namespace sluice::node
