// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/routed_node.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.hpp"
#include "core/node/cluster/execute.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/replication/open_replica.hpp"

namespace sluice::sim {
namespace {

constexpr std::chrono::milliseconds kRoutedSweepInterval{500};
constexpr std::chrono::milliseconds kRoutedStepMax{10};  // a longer time between two calls of work() is a pause

// Passes everything but next_tick() to the agent.
class UnpacedLinks final : public node::ReplicaLinks {
 public:
  explicit UnpacedLinks(node::ReplicaLinks& agent) : agent_(agent) {}
  void send(vsr::ReplicaIndex to, const vsr::Message& message, const node::Cargo& cargo) override { agent_.send(to, message, cargo); }
  void on_progress() override { agent_.on_progress(); }

 private:
  node::ReplicaLinks& agent_;
};

}  // namespace

RoutedNode::RoutedNode(bus::PeerIndex self, std::size_t count, const RoutedOptions& options, const Clock& clock, Transport transport)
    : clock_(clock),
      quorums_(*vsr::Quorums::of(count)),
      self_(self),
      options_(options),
      transport_(std::move(transport)),
      machine_({.seed = self, .file_sync_commits_names = true}) {}

void RoutedNode::start() {
  const auto send = [this](bus::PeerIndex to, bus::Lane, node::FrameType type, ByteVector head, const bus::SharedBytes& body) {
    head.insert(head.end(), body.bytes.begin(), body.bytes.end());
    transport_(to, type, std::move(head));
    return true;
  };
  node::ShardPeers peers{shard_, clock_, self_, std::vector<std::string>(quorums_.count(), "n"), send};
  peers.elections = std::make_unique<node::ElectionSlots>(options_.election_slots);
  replicas_.emplace(std::move(peers));
  machine_.process().make_directories("/data/groups").value();
  state_log_ = node::StateLog::open(machine_.process(), "/data").value();
  states_.emplace(*state_log_, static_cast<storage::IoQueue&>(*this), std::bind_front(&RoutedNode::after, this));
  table_.emplace(self_, quorums_, clock_);
  health_ = {};
  load_ = {};
  ++starts_;
  for (std::size_t index = 0; index < options_.partitions; ++index) open(GroupId(index + 1));
  post([this] { sweep(); });
}

void RoutedNode::open(GroupId group) {
  log::LogOptions options;
  options.directory = fmt::format("/data/groups/{}-1", group);
  options.group = group;
  options.incarnation = Incarnation(1);
  options.segment_bytes = log::kSegmentPageBytes + 20'000;
  options.clock = &clock_;
  options.after = std::bind_front(&RoutedNode::after, this);
  const node::ReplicaSeat seat{.self = vsr::ReplicaIndex(self_),
                               .quorums = quorums_,
                               .nonce = 2 * (starts_ * vsr::kReplicasMax + self_) + 1,
                               .jitter_seed = group.value(),
                               .created_view = node::initial_view(View(0), group),
                               .always_synced = true};
  node::OpenedReplica opened = node::open_replica(machine_.process(), *this, options, *state_log_, seat).value();
  partition::PartitionState state = node::replay_partition(*opened.log, opened.checkpoint, opened.found.applied()).value();
  const std::string name = fmt::format("s/t/{}", partitions_.size());
  Partition& it = partitions_.emplace_back();
  it.agent = std::make_shared<node::ReplicaAgent>(node::GroupDirectory{group, options.incarnation}, name, peers());
  if (options_.fixed_timeouts) it.unpaced = std::make_unique<UnpacedLinks>(*it.agent);
  const auto unexpected = [](const Error& error) { SLUICE_ASSERT(false, "{}", error.to_string()); };
  it.host = std::make_unique<node::PartitionHost>(
      node::PartitionHost::Options{name, {}, unexpected, unexpected}, std::move(opened.log), std::move(state), shard_, clock_,
      node::GroupStart{.states = *states_},
      std::make_unique<node::GroupPeers>(it.unpaced ? *it.unpaced : *it.agent, std::move(opened.found), std::move(opened.transfers)));
  it.agent->attach(it.host->group(), [host = it.host.get()](const node::PrimaryRequest& request, node::Completion<node::Committed> done) {
    node::execute(*host, request, std::move(done));
  });
  replicas_->add(group, it.agent);
}

void RoutedNode::kill() {
  if (!is_up()) return;
  replicas_->remove_all(Error(node::Errc::kStopped, "the process was killed"));
  partitions_.clear();
  states_.reset();
  tasks_.clear();
  queue_.drop();
  machine_.process_crash();
}

void RoutedNode::submit(Job job, Done done) {
  if (costs_.disk == Clock::Monotonic{}) return queue_.submit(std::move(job), std::move(done));
  after(costs_.disk, [this, job = std::move(job), done = std::move(done)]() mutable { queue_.submit(std::move(job), std::move(done)); });
}

void RoutedNode::work() {
  const Clock::Monotonic now = clock_.monotonic();
  if (now >= heartbeat_at_) heartbeat();
  bool has_work = costs_.task == Clock::Monotonic{};  // without costs, clients call the hosts directly
  while (busy_until_ <= now && !tasks_.empty() && tasks_.begin()->first <= now) {
    busy_until_ = std::max({busy_until_, tasks_.begin()->first, now - kRoutedStepMax}) + costs_.task;
    tasks_.extract(tasks_.begin()).mapped()();
    has_work = true;
  }
  if (!has_work) return;
  queue_.run_until_idle();
  shard_.poll();
}

void RoutedNode::sweep() {
  replicas_->sweep();
  after(kRoutedSweepInterval, [this] { sweep(); });
}

void RoutedNode::heartbeat() {
  const Clock::Monotonic now = clock_.monotonic();
  heartbeat_at_ = now + node::kHeartbeatInterval;
  node::Heartbeat own{.caught_up = true, .levels = {.supported = options_.level}, .in_sync = replicas_->summary().in_sync};
  if (!options_.fixed_timeouts) own.slowdown = load_.sample(replicas_->probe().delay(now), now);
  if (replicas_->probe().begin(now)) {
    post([this] {
      replicas_->probe().finish(clock_.monotonic());
      replicas_->set_slowdown(table_->slowdown());
    });
  }
  const node::ClusterHealth health = table_->evaluate(own);
  if (std::exchange(health_, health) != health) post([this, health] { replicas_->set_health(health); });
  peers().broadcast(node::FrameType::kHeartbeat, node::encode_frame(own));
}

void RoutedNode::receive(bus::PeerIndex from, node::FrameType type, ByteVector frame) {
  if (type == node::FrameType::kHeartbeat) return table_->on_heartbeat(from, node::decode_heartbeat(frame).value());
  post([this, from, type, frame = std::move(frame)]() mutable { dispatch(from, type, std::move(frame)); });
}

void RoutedNode::dispatch(bus::PeerIndex from, node::FrameType type, ByteVector frame) {
  if (type == node::FrameType::kReplication) {
    const bus::VsrEnvelope envelope = bus::decode_vsr(from, std::move(frame)).value();
    replicas_->find(envelope.group)->on_message(envelope);
  } else if (type == node::FrameType::kRequest) {
    const node::PrimaryRequest request = node::decode_request(std::move(frame)).value();
    replicas_->find(request.group)->on_request(from, request);
  } else if (type == node::FrameType::kReply) {
    const node::PrimaryReply reply = node::decode_reply(frame).value();
    replicas_->find(reply.group)->on_reply(reply);
  } else {
    const node::GroupMark mark = node::decode_mark(frame).value();
    type == node::FrameType::kSleep ? replicas_->find(mark.group)->on_sleep(mark) : replicas_->find(mark.group)->wake();
  }
}

}  // namespace sluice::sim
