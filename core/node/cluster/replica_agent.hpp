// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "core/bus/vsr_codec.hpp"
#include "core/node/cluster/election_pacer.hpp"
#include "core/node/cluster/forwarder.hpp"
#include "core/node/cluster/status.hpp"
#include "core/node/group/group_host.hpp"
#include "core/node/partition/leader_types.hpp"
#include "core/node/replication/group_peers.hpp"

namespace sluice::node {

// The view in which a partition's replicas begin. It depends on committed values only, so it is the same on every node, and it spreads the
// primaries evenly in clusters of three and of five.
[[nodiscard]] View initial_view(View created_view, GroupId group);

// Connects one local replica to the other nodes. It passes messages and forwarded requests, pauses the replica while the group is idle,
// and moves leadership to the group's preferred node. Runs on the group's shard and outlives the host.
class ReplicaAgent final : public ReplicaLinks, public std::enable_shared_from_this<ReplicaAgent> {
 public:
  using Execute = std::function<void(const PrimaryRequest&, Completion<Committed>)>;

  ReplicaAgent(GroupDirectory group, std::string name, const ShardPeers& peers);

  void attach(GroupHost& host, Execute execute);
  // Fails current and later requests with `cause`. Call before closing the host.
  void detach(const Error& cause);

  // See Forwarder::submit.
  void submit(PrimaryRequest request, bool await_local, Completion<Committed> done);
  // Completes when the local replica has applied all that was committed before the call, according to a confirmed primary.
  // Errors: node.replica_behind, node.no_quorum, node.stands_still.
  void barrier(Completion<void> done);

  // For a call that goes to the host without forwarding. Errors: node.not_primary, also in another view; node.no_quorum;
  // log.storage_full.
  [[nodiscard]] Result<void> check_leader(std::optional<View> view, bool appends);
  // [any thread]
  [[nodiscard]] Leadership leadership() const;

  // The remaining calls require an attached host.
  void on_message(const bus::VsrEnvelope& envelope);
  void on_request(bus::PeerIndex from, const PrimaryRequest& request);
  void on_reply(PrimaryReply reply);
  void on_sleep(const GroupMark& mark);
  void wake();
  void on_health_change(const ClusterHealth& before);

  // Called regularly.
  void rebalance();
  void sleep_if_idle();
  // Returns whether this or an earlier call found the replica normal and caught up.
  bool note_joined();
  // Returns whether the replica has applied all that it missed while it was down, cut off or far behind.
  bool note_in_sync();
  // Returns whether entries that were written and committed at the previous call are still not durable here.
  bool note_slow_disk();
  [[nodiscard]] ReplicaStatus status() const;
  [[nodiscard]] bool quorum_has_space() const { return peers_.health.quorum_has_space; }
  [[nodiscard]] const vsr::Replica& replica() const { return host_->replica(); }

 private:
  void send(vsr::ReplicaIndex to, const vsr::Message& message, const Cargo& cargo) override;
  void on_progress() override;
  vsr::Tick next_tick() override;

  bool send_request(bus::PeerIndex primary, const PrimaryRequest& request);
  void deliver(PrimaryReply reply);
  void publish_leadership();
  void advance();
  void announce_commit();
  void post_tick();
  void take_back();
  void bridge_cut_link();
  // Returns false if the shard has too many elections.
  bool begin_view_led_by(std::size_t member);
  [[nodiscard]] std::uint64_t lag() const;

  const GroupDirectory group_;
  const std::string name_;
  const ShardPeers& peers_;
  GroupHost* host_ = nullptr;
  Execute execute_;
  std::optional<Error> detached_;
  Forwarder forwarder_;
  std::shared_ptr<ElectionPacer> pacer_;  // while a host is attached
  bool advance_posted_ = false;
  bool timer_set_ = false;
  std::atomic<std::uint64_t> leadership_{0};  // see publish_leadership()

  std::optional<View> announced_view_;  // of the newest Prepare or Commit sent
  Op announced_commit_;
  Op heard_commit_;
  bool active_ = true;  // since the last sleep_if_idle()
  bool joined_ = false;
  bool in_sync_ = false;
  std::optional<Op> sync_goal_;
  Op disk_goal_;
  std::uint32_t takeovers_ = 0;  // since this replica last kept the lead
  Clock::Monotonic rebalance_at_{};
  Clock::Monotonic bridge_at_{};
};

}  // namespace sluice::node
