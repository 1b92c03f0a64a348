// SPDX-License-Identifier: Apache-2.0
// The frames that nodes exchange beside replication messages. See docs/internals/cluster.md.
#pragma once

#include <cstdint>
#include <optional>

#include "core/bus/bus.hpp"
#include "core/node/cluster/status.hpp"
#include "core/node/group/proposal.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::node {

// A receiver ignores types that it does not know.
enum class FrameType : std::uint8_t { kReplication = 1, kWelcome, kHeartbeat, kSleep, kWake, kRequest, kReply, kCall, kCallReply };

struct Heartbeat {
  TimestampUs wall{};
  bool has_space = true;
  bool draining = false;   // the node is shutting down and should not lead
  bool caught_up = false;  // all of its replicas are current
  std::uint8_t hears = 0;  // bit i: it receives the heartbeats of member i
  MemberLevels levels{};
  std::optional<std::uint64_t> free_bytes{};  // on the file system of the data directory
  std::uint8_t slowdown = 1;                  // see LoadGauge
  bool in_sync = caught_up;                   // see ReplicaAgent::note_in_sync; earlier releases report only `caught_up`
  std::uint32_t replicas = 0;                 // that are open
};

// The body of kSleep and kWake.
struct GroupMark {
  GroupId group{};
  View view{};
  Op commit{};
};

enum class RequestKind : std::uint8_t {
  kBarrier,  // asks for the primary's applied op
  kAppend,   // the body is an entry with a placeholder position
  kOperation,
  kPurge,
  kCommand,
};

// A request for the primary of a group.
struct PrimaryRequest {
  RequestKind kind = RequestKind::kBarrier;
  bus::SharedBytes body{};
  std::optional<partition::RequestId> number{};
  std::optional<SourceClaim> source{};
  GroupId group{};
  View view{};  // only the primary of this view may execute it, so a delayed copy has no effect
  std::uint64_t attempt = 0;
};

struct Committed {
  Proposed entry{};
  Epoch begun{};  // see PartitionView
};

struct PrimaryReply {
  GroupId group{};
  std::uint64_t attempt = 0;
  Result<Committed> result{};
};

[[nodiscard]] bus::SharedBytes share(ByteVector bytes);

[[nodiscard]] ByteVector encode_frame(const Heartbeat& heartbeat);
[[nodiscard]] ByteVector encode_frame(const GroupMark& mark);
[[nodiscard]] ByteVector encode_frame(const PrimaryRequest& request);  // without the body, which follows it in the frame
[[nodiscard]] ByteVector encode_frame(const PrimaryReply& reply);

// Errors: bus.bad_message.
[[nodiscard]] Result<Heartbeat> decode_heartbeat(Bytes frame);
[[nodiscard]] Result<GroupMark> decode_mark(Bytes frame);
[[nodiscard]] Result<PrimaryRequest> decode_request(ByteVector frame);
[[nodiscard]] Result<PrimaryReply> decode_reply(Bytes frame);

}  // namespace sluice::node
