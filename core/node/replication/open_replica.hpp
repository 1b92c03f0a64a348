// SPDX-License-Identifier: Apache-2.0
// Boot of one of several replicas of a group: recovery of its log, and what that says beside the record. Blocking; any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/node/replication/state_log.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// Which replica it is, and what its node knows of the group before it looks.
struct ReplicaSeat {
  vsr::ReplicaIndex self;
  vsr::Quorums quorums;
  std::uint64_t nonce = 1;  // of this start, as in vsr::ReplicaConfig; odd, because even nonces are those of probes
  std::uint64_t jitter_seed = 0;
  View created_view{};  // that the committed create names
  Op member_since{};    // as in vsr::Evidence
  // Every entry of the group asks for must_sync. Then none that was acknowledged can go with the power, and there is no doubt about any.
  bool always_synced = false;
};

struct OpenedReplica {
  FoundReplica found;
  TransferFiles transfers;
  std::unique_ptr<log::EntryLog> log{};
  std::optional<log::Checkpoint> checkpoint{};
  log::RecoveryReport report{};
  std::optional<std::string> set_aside{};  // where a log that is not trusted went
};

// The caller applies the checkpoint and the log up to found.applied() to the state machine. A log that does not fit its record, or that has
// none, or that is refused for its damage, is set aside as `<directory>.lost-<n>`, and the replica begins with an empty one, as after a
// lost disk; the record says so first. Where the record names a checkpoint that is to take the place of the log, that is done before
// anything else. Errors: those of EntryLog::open; node.damaged_directory if the record is older than the group; I/O.
[[nodiscard]] Result<OpenedReplica> open_replica(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options,
                                                 StateLog& states, const ReplicaSeat& seat);

}  // namespace sluice::node
