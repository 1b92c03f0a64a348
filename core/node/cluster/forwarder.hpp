// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <list>
#include <optional>
#include <string>

#include "core/node/cluster/peer_table.hpp"

namespace sluice::node {

inline constexpr std::chrono::seconds kWriteDeadline{10};
inline constexpr std::chrono::seconds kBarrierDeadline{4};
inline constexpr std::chrono::seconds kQuorumGrace{2};  // once the node has had no quorum for this long, a barrier fails at once

// Carries the requests of local clients to the primary of one group, which may be this node, and repeats them across a failover.
//
// Only requests with a number are repeated after an unknown outcome, because the partition recognizes those. An append without a number
// gets one from the forwarder's own session; such appends are sent one at a time, in order.
//
// Errors beside the primary's: node.no_quorum (nothing was stored), node.undecided (the write may be stored), node.replica_behind.
// Runs on the group's shard. It has no timers: the owner calls advance() after each event and regularly while it is not empty.
class Forwarder {
 public:
  using Done = Completion<Committed>;
  // Sends one attempt and returns whether it left. Must not call the forwarder.
  using Send = std::function<bool(bus::PeerIndex, const PrimaryRequest&)>;

  Forwarder(std::string name, const ShardPeers& peers, Send send);

  // With `await_local`, a success is reported only after the local replica has applied the request.
  void submit(PrimaryRequest request, bool await_local, Done done);
  void on_reply(PrimaryReply reply);
  // The request whose current attempt this is, or null.
  [[nodiscard]] const PrimaryRequest* request_of(std::uint64_t attempt) const;
  // Sends, repeats and completes requests. `view` and `applied` are the local replica's.
  void advance(View view, Op applied);
  void fail_all(const Error& cause);
  [[nodiscard]] bool empty() const { return calls_.empty(); }

 private:
  struct Call {
    PrimaryRequest request;
    Done done;
    Clock::Monotonic deadline;
    bool await_local = false;
    bool uses_session = false;
    bool in_flight = false;
    bool maybe_applied = false;  // an earlier attempt has an unknown outcome
    bool overtook = false;       // its predecessor succeeded after the current attempt was sent
    std::uint64_t link = 0;      // see PeerHealth
    std::optional<Result<Committed>> result{};

    [[nodiscard]] bool is_write() const { return request.kind != RequestKind::kBarrier; }
    [[nodiscard]] bool is_repeatable() const { return !is_write() || request.number; }
    [[nodiscard]] bool follows(const Call& other) const {
      const auto& earlier = other.request.number;
      return request.number && earlier && earlier->client == request.number->client && earlier->number.next() == request.number->number;
    }
  };

  [[nodiscard]] bus::PeerIndex primary_of(View view) const;
  [[nodiscard]] bool is_lost(const Call& call, View view) const;
  [[nodiscard]] bool overtook_predecessor(const Call& call, const Error& error) const;
  void lose_attempt(Call& call);
  void send(Call& call, View view);
  void fail_call(Call& call, Error cause);
  [[nodiscard]] Error timeout_cause(const Call& call) const;
  void restart_session();

  const std::string name_;
  const ShardPeers& peers_;
  Send send_;
  std::list<Call> calls_;
  partition::RequestId session_;
  std::uint64_t next_attempt_;
  Clock::Monotonic retry_at_{};
};

}  // namespace sluice::node
