// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/error.hpp"
#include "core/base/ids.hpp"
#include "core/entry/entry.hpp"
#include "core/node/group/proposal.hpp"
#include "core/node/replication/mending.hpp"
#include "core/node/replication/transfer_files.hpp"
#include "core/vsr/outbox.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kServedBytesMax = 4U << 20;  // of the entries that answer one question; one is sent however large it is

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

// What a GroupHost keeps for a replica that has others. A replica that is alone has none of it.
struct GroupPeers {
  struct Letter {
    vsr::ReplicaIndex to;
    vsr::Gate gate;
    vsr::Message message;
    std::vector<vsr::Header> headers;  // to which it points
    Cargo cargo;
  };

  GroupPeers(ReplicaLinks& to_others, FoundReplica what_was_found, TransferFiles beside_the_log)
      : links(to_others), found(std::move(what_was_found)), transfers(std::move(beside_the_log)) {}

  ReplicaLinks& links;
  FoundReplica found;  // until the host has begun
  vsr::Outbox<Letter> outbox;
  vsr::Proof proof;
  std::optional<Error> unrecorded;            // why a record will never be durable
  std::optional<entry::SharedEntry> arrived;  // with the message under way
  std::optional<vsr::Truncation> truncation;  // decided, and not begun yet
  bool cutting = false;                       // the log is taking something back: nothing is appended
  bool begins_segment = false;                // the log ends with an empty segment, and the next entry may belong into the one before
  bool leads = false;                         // as those know who have proposed something
  std::uint64_t reign = 0;                    // how often it began to
  Op leads_behind{};                          // the newest entry when it began to: until that is applied, nobody knows what is a repetition
  std::vector<ProposeDone> let_down;          // proposers who are still to hear that it does not any more
  std::array<bool, vsr::kReplicasMax> serving{};           // entries are being read for that one
  std::shared_ptr<char> alive = std::make_shared<char>();  // what was being read comes after the host is gone
  vsr::Instant ticks_at = vsr::Instant::max();             // a timer runs until then
  bool damage_told = false;
  bool witness_due = true;  // it does not say yet what is durable
  bool synced_to_close = false;
  Mending mending;  // group_mend.cpp

  // group_transfer.cpp
  TransferFiles transfers;
  std::array<vsr::Checkpoint, 2> offered{};              // the newest first; who has begun with the other one may go on
  std::optional<entry::EntryHeader> last_applied;        // what the state stands behind
  std::array<bool, vsr::kReplicasMax> serving_chunks{};  // they are being read for that one
  Cargo chunk;                                           // with the message under way
  ByteVector staged;                                     // the chunks so far of the checkpoint that comes
  bool trouble_told = false;                             // with any of this, since it last went well
  bool begins_anew = false;                              // with what was staged, and with another host
};

}  // namespace sluice::node
