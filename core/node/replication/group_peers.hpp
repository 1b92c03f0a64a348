// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/entry/entry.hpp"
#include "core/node/disk/disk_room.hpp"
#include "core/node/replication/transfer_files.hpp"
#include "core/vsr/outbox.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// What goes with a message, and what keeps its bytes alive: the entry of a Prepare or a RepairEntry, as it is stored, or a chunk.
struct Cargo {
  Bytes bytes;
  std::shared_ptr<const void> owner;
};

// How the replica of a group speaks to the others. Outlives the group's host.
class ReplicaLinks {
 public:
  virtual ~ReplicaLinks() = default;
  // Takes a copy of what the message points to, or loses all of it: what matters is said again. Never calls the host back.
  virtual void send(vsr::ReplicaIndex to, const vsr::Message& message, const Cargo& cargo) = 0;
  // Called when the view or the applied op may have changed. Must not modify the host.
  virtual void on_progress() {}
  // Returns the tick that the replica is about to get. Must not modify the host.
  virtual vsr::Tick next_tick() { return {}; }
};

// What a start has found of a replica that has others, beside its log: see open_replica().
struct FoundReplica {
  vsr::ReplicaConfig config;
  View created_view{};                               // that the committed create names
  std::optional<vsr::GroupState> record{};           // none: it never ran here
  Op doubtful_to{};                                  // of the log
  Op commit{};                                       // the highest that anything here names
  std::vector<vsr::Header> headers{};                // the newest of the log, at most vsr::kSuffixMax, the oldest first
  std::vector<entry::SharedEntry> rest{};            // of the log, behind what is known to be committed
  std::optional<entry::EntryHeader> last_applied{};  // of the entry at applied(), if the log has it
  vsr::Checkpoint checkpoint{};                      // for who needs what is gone from the log
  Op gone_to{};                                      // the log begins behind it
  std::set<Op> damaged{};                            // segments in which a start has met damage

  // Up to here the state machine has applied the log before the host begins.
  [[nodiscard]] Op applied() const { return headers.empty() ? gone_to : std::min(commit, headers.back().op); }
  // Points into this.
  [[nodiscard]] vsr::Recovered recovered() const;
  [[nodiscard]] vsr::Replica replica() const;
};

// The extra constructor arguments of a GroupHost whose group has several replicas.
struct GroupPeers {
  GroupPeers(ReplicaLinks& to_others, FoundReplica what_was_found, TransferFiles beside_the_log)
      : links(to_others), found(std::move(what_was_found)), transfers(std::move(beside_the_log)) {}

  ReplicaLinks& links;
  FoundReplica found;
  TransferFiles transfers;
  const DiskRoom* room = nullptr;  // limits the entries that the replica takes from its peers; null: no limit
};

}  // namespace sluice::node
