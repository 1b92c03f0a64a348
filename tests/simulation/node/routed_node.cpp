// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/routed_node.hpp"

#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.hpp"
#include "core/node/cluster/execute.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/replication/open_replica.hpp"

namespace sluice::sim {
namespace {

constexpr node::GroupDirectory kRoutedGroup{GroupId(1), Incarnation(1)};
constexpr std::chrono::milliseconds kRoutedSweepInterval{500};

}  // namespace

RoutedNode::RoutedNode(bus::PeerIndex self, std::size_t count, metadata::FeatureLevel level, const Clock& clock, Transport transport)
    : clock_(clock),
      quorums_(*vsr::Quorums::of(count)),
      level_(level),
      machine_({.seed = self, .file_sync_commits_names = true}),
      peers_{shard_, clock, self, std::vector<std::string>(count, "n"),
             [transport = std::move(transport)](bus::PeerIndex to, bus::Lane, node::FrameType type, ByteVector head,
                                                const bus::SharedBytes& body) {
               head.insert(head.end(), body.bytes.begin(), body.bytes.end());
               transport(to, type, std::move(head));
               return true;
             }} {}

void RoutedNode::start() {
  log::LogOptions options;
  options.directory = "/data/groups/1-1";
  options.group = kRoutedGroup.group;
  options.incarnation = kRoutedGroup.incarnation;
  options.segment_bytes = log::kSegmentPageBytes + 20'000;
  options.clock = &clock_;
  options.after = [this](std::chrono::nanoseconds delay, std::move_only_function<void()> task) {
    timers_.emplace(clock_.monotonic() + delay, std::move(task));
  };
  machine_.process().make_directories("/data/groups").value();
  state_log_ = node::StateLog::open(machine_.process(), "/data").value();
  states_.emplace(*state_log_, queue_, options.after);
  table_.emplace(peers_.self, quorums_, clock_);
  peers_.health = {};
  peers_.quorum_lost_at = clock_.monotonic();
  const node::ReplicaSeat seat{.self = vsr::ReplicaIndex(peers_.self),
                               .quorums = quorums_,
                               .nonce = 2 * (++starts_ * vsr::kReplicasMax + peers_.self) + 1,
                               .jitter_seed = peers_.self,
                               .always_synced = true};
  node::OpenedReplica opened = node::open_replica(machine_.process(), queue_, options, *state_log_, seat).value();
  partition::PartitionState state = node::replay_partition(*opened.log, opened.checkpoint, opened.found.applied()).value();
  agent_ = std::make_shared<node::ReplicaAgent>(kRoutedGroup, "s/t/0", peers_);
  const auto unexpected = [](const Error& error) { SLUICE_ASSERT(false, "{}", error.to_string()); };
  host_ = std::make_unique<node::PartitionHost>(
      node::PartitionHost::Options{"s/t/0", {}, unexpected, unexpected}, std::move(opened.log), std::move(state), shard_, clock_,
      node::GroupStart{.states = *states_},
      std::make_unique<node::GroupPeers>(*agent_, std::move(opened.found), std::move(opened.transfers)));
  agent_->attach(host_->group(), [this](const node::PrimaryRequest& request, node::Completion<node::Committed> done) {
    node::execute(*host_, request, std::move(done));
  });
}

void RoutedNode::kill() {
  if (!host_) return;
  agent_->detach(Error(node::Errc::kStopped, "the process was killed"));
  host_.reset();
  states_.reset();
  timers_.clear();
  queue_.drop();
  machine_.process_crash();
}

void RoutedNode::work() {
  const Clock::Monotonic now = clock_.monotonic();
  while (!timers_.empty() && timers_.begin()->first <= now) timers_.extract(timers_.begin()).mapped()();
  queue_.run_until_idle();
  shard_.poll();
  if (now >= heartbeat_at_) heartbeat();
  if (now < sweep_at_) return;
  sweep_at_ = now + kRoutedSweepInterval;
  agent_->rebalance();
  agent_->sleep_if_idle();
}

void RoutedNode::heartbeat() {
  heartbeat_at_ = clock_.monotonic() + node::kHeartbeatInterval;
  node::Heartbeat own{.caught_up = true, .levels = {.supported = level_}};
  const node::ClusterHealth before = peers_.set_health(table_->evaluate(own));
  if (before != peers_.health) agent_->on_health_change(before);
  peers_.broadcast(node::FrameType::kHeartbeat, node::encode_frame(own));
}

void RoutedNode::receive(bus::PeerIndex from, node::FrameType type, ByteVector frame) {
  switch (type) {
    case node::FrameType::kReplication:
      return agent_->on_message(bus::decode_vsr(from, std::move(frame)).value());
    case node::FrameType::kRequest:
      return agent_->on_request(from, node::decode_request(std::move(frame)).value());
    case node::FrameType::kReply:
      return agent_->on_reply(node::decode_reply(frame).value());
    case node::FrameType::kSleep:
      return agent_->on_sleep(node::decode_mark(frame).value());
    case node::FrameType::kWake:
      return agent_->wake();
    default:
      return table_->on_heartbeat(from, node::decode_heartbeat(frame).value());
  }
}

}  // namespace sluice::sim
