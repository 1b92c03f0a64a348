// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/cluster.hpp"

#include <pthread.h>
#include <algorithm>

#include "core/node/cluster/level_agreement.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::chrono::seconds kLevelWriteInterval{3};
constexpr std::chrono::seconds kSummaryAgeMax{5};
constexpr std::chrono::seconds kCutLinkReportDelay{3};  // a starting node connects to its peers one by one

}  // namespace

Cluster::Cluster(ClusterOptions options, std::unique_ptr<Membership> membership, Host host)
    : options_(std::move(options)),
      membership_(std::move(membership)),
      host_(std::move(host)),
      quorums_(*vsr::Quorums::of(options_.bus.members.size())),
      peers_(options_.bus.self, quorums_, host_.clock),
      joining_(membership_->state().member_since == vsr::kEverything) {
  const auto transport = [this](bus::PeerIndex peer, bus::Lane lane, FrameType type, ByteVector head, bus::SharedBytes body) {
    return bus_->send(peer, lane, static_cast<std::uint8_t>(type), std::move(head), std::move(body));
  };
  for (Shard* shard : host_.shards) {
    shards_.push_back(
        std::make_unique<ShardReplicas>(ShardPeers{*shard, host_.clock, options_.bus.self, options_.seat().members, transport}));
  }
}

Result<std::unique_ptr<Cluster>> Cluster::open(const ClusterOptions& options, std::unique_ptr<Membership> membership, Host host) {
  SLUICE_CHECK(membership->begin_start(system_random()));
  std::unique_ptr<Cluster> cluster(new Cluster(options, std::move(membership), std::move(host)));
  SLUICE_TRY(cluster->bus_, bus::Bus::open(cluster->membership_->bus_options(options), cluster->callbacks()));
  cluster->calls_ = std::make_unique<PeerCalls>(*cluster->bus_);
  return cluster;
}

void Cluster::start() {
  require_or_warn(host_.feature_level);  // a data directory can have got its level as a standalone node
  for (const auto& shard : shards_) shard->peers().shard.post([replicas = shard.get()] { replicas->start(); });
  bus_->start();
  heartbeats_ = std::jthread([this](const std::stop_token& stop) {
    pthread_setname_np(pthread_self(), "sluice-cluster");
    while (!stop.stop_requested()) {
      heartbeat();
      std::unique_lock lock(mutex_);
      published_.wait_for(lock, stop, kHeartbeatInterval, [] { return false; });
    }
  });
}

void Cluster::stop() {
  heartbeats_ = {};
  level_writer_ = {};
  bus_->stop();
}

void Cluster::detach_all(const Error& cause) {
  for (const auto& shard : shards_) shard->remove_all(cause);
}

ReplicaSeat Cluster::seat_for(GroupId group, View created_view, bool always_synced) const {
  return {.self = vsr::ReplicaIndex(options_.bus.self),
          .quorums = quorums_,
          .nonce = system_random().next() | 1U,
          .jitter_seed = group.value(),
          .created_view = initial_view(created_view, group),
          .member_since = membership_->state().member_since,
          .always_synced = always_synced};
}

bus::Callbacks Cluster::callbacks() {
  bus::Callbacks out;
  out.hello = [this] { return encode_member(membership_->state()); };
  out.admit = [this](bus::PeerIndex peer, Bytes hello) { return membership_->admit(peer, hello); };
  out.on_refused = [this](bus::PeerIndex, const std::string& code, const std::string&) {
    if (code == error_info(Errc::kStaleDirectory).name) host_.on_fatal(membership_->mark_stale());
  };
  out.on_link = [this](bus::PeerIndex peer, bool up) {
    peers_.on_link_change(peer);
    if (up) return send(peer, FrameType::kWelcome, membership_->welcome());
    calls_->on_link_down(peer);
  };
  out.on_frame = [this](bus::PeerIndex peer, std::uint8_t type, ByteVector frame) {
    auto dispatched = dispatch(peer, static_cast<FrameType>(type), std::move(frame));
    if (dispatched || host_.clock.monotonic() < next_frame_warning_at_) return;
    next_frame_warning_at_ = host_.clock.monotonic() + options_.bus.warning_interval;
    host_.on_warning(std::move(dispatched).error().with("peer", options_.bus.members[peer].name));
  };
  out.on_warning = host_.on_warning;
  return out;
}

// Frames for a group that is not open here are dropped. Their senders repeat them.
Result<void> Cluster::dispatch(bus::PeerIndex peer, FrameType type, ByteVector frame) {
  if (type == FrameType::kReplication) {
    SLUICE_TRY(const bus::VsrEnvelope envelope, bus::decode_vsr(peer, std::move(frame)));
    post_to(envelope.group, [envelope](ReplicaAgent* agent) {
      if (agent != nullptr) agent->on_message(envelope);
    });
  } else if (type == FrameType::kRequest) {
    SLUICE_TRY(const PrimaryRequest request, decode_request(std::move(frame)));
    post_to(request.group, [this, peer, request](ReplicaAgent* agent) {
      if (agent != nullptr) return agent->on_request(peer, request);
      send(peer, FrameType::kReply,
           encode_frame(PrimaryReply{request.group, request.attempt, fail(Errc::kNotPrimary, "the group is not open")}));
    });
  } else if (type == FrameType::kReply) {
    SLUICE_TRY(const PrimaryReply reply, decode_reply(frame));
    post_to(reply.group, [reply](ReplicaAgent* agent) {
      if (agent != nullptr) agent->on_reply(reply);
    });
  } else if (type == FrameType::kSleep || type == FrameType::kWake) {
    SLUICE_TRY(const GroupMark mark, decode_mark(frame));
    post_to(mark.group, [type, mark](ReplicaAgent* agent) {
      if (agent != nullptr) type == FrameType::kSleep ? agent->on_sleep(mark) : agent->wake();
    });
  } else if (type == FrameType::kHeartbeat) {
    SLUICE_TRY(const Heartbeat beat, decode_heartbeat(frame));
    watch_.hear(peer, {beat.wall, beat.has_space, beat.free_bytes}, host_.clock.monotonic());
    peers_.on_heartbeat(peer, beat);
  } else if (type == FrameType::kCall) {
    calls_->on_call(peer, frame);
  } else if (type == FrameType::kCallReply) {
    calls_->on_reply(frame);
  }
  return {};
}

void Cluster::post_to(GroupId group, std::move_only_function<void(ReplicaAgent*)> task) {
  ShardReplicas& shard = replicas_of(group);
  shard.peers().shard.post([&shard, group, task = std::move(task)]() mutable { task(shard.find(group)); });
}

void Cluster::send(bus::PeerIndex peer, FrameType type, ByteVector frame) {
  const bool is_first = type == FrameType::kHeartbeat || type == FrameType::kWelcome;
  bus_->send(peer, is_first ? bus::Lane::kHeartbeat : bus::Lane::kControl, static_cast<std::uint8_t>(type), std::move(frame));
}

void Cluster::heartbeat() {
  Heartbeat own{.has_space = host_.room.level() == RoomLevel::kEnough,
                .draining = draining_,
                .caught_up = !joining_,
                .levels = {metadata::kNewestFeatureLevel, membership_->required_level()}};
  for (const auto& shard : shards_) {
    const ShardReplicas::Summary summary = shard->summary();
    own.caught_up = own.caught_up && summary.caught_up;
    own.in_sync = own.in_sync && summary.in_sync;
    own.replicas += summary.replicas;
  }
  const Clock::Monotonic shard_delay = probe_shards();
  own.in_sync = own.in_sync && shard_delay < kSummaryAgeMax;
  own.slowdown = load_.sample(std::max(shard_delay, watch_links()), host_.clock.monotonic());
  if (const storage::Space space = host_.room.space(); space.total != 0) own.free_bytes = space.free;
  const ClusterHealth health = peers_.evaluate(own);
  watch_members(own);
  publish(health);
  for (bus::PeerIndex peer = 0; peer < quorums_.count(); ++peer) {
    if (peer != options_.bus.self && bus_->is_up(peer)) send(peer, FrameType::kHeartbeat, encode_frame(own));
  }
  follow_levels(health);
  if (!joining_) return;
  if (const auto head = replicas_of(kMetadataGroup).summary().catalog_head) {
    joining_ = false;
    if (auto stored = membership_->complete_join(*head); !stored) host_.on_warning(std::move(stored).error());
  }
}

// Returns the longest time that a task has waited for its shard. The probes also deliver the cluster's slowdown.
Clock::Monotonic Cluster::probe_shards() {
  const Clock::Monotonic now = host_.clock.monotonic();
  Clock::Monotonic longest{};
  for (const auto& shard : shards_) {
    longest = std::max(longest, shard->probe().delay(now));
    if (!shard->probe().begin(now)) continue;
    shard->peers().shard.post([this, replicas = shard.get()] {
      replicas->probe().finish(host_.clock.monotonic());
      replicas->set_slowdown(peers_.slowdown());
    });
  }
  return longest;
}

// Reports traffic to the failure detector. Returns the time that the links to the fastest quorum need to send their queues.
Clock::Monotonic Cluster::watch_links() {
  const std::vector<bus::PeerStats> before = std::exchange(links_, bus_->stats());
  std::vector<Clock::Monotonic> delays(1);  // this node needs no link
  for (std::size_t peer = 0; peer < before.size(); ++peer) {
    if (links_[peer].inbound_bytes != before[peer].inbound_bytes) peers_.on_traffic(narrow<bus::PeerIndex>(peer));
    const std::uint64_t sent = links_[peer].outbound_bytes - before[peer].outbound_bytes;
    const std::uint64_t backlog = std::min(links_[peer].queued_bytes, before[peer].queued_bytes);
    if (links_[peer].up) delays.emplace_back(kHeartbeatInterval * narrow<std::int64_t>(sent == 0 ? 0 : backlog / sent));
  }
  std::ranges::sort(delays);
  return delays.at(std::min<std::size_t>(quorums_.replication(), delays.size()) - 1);
}

void Cluster::watch_members(const Heartbeat& own) {
  watch_.hear(options_.bus.self, {own.wall, own.has_space, own.free_bytes}, host_.clock.monotonic());
  MemberWatch::Review review = watch_.review(host_.clock.monotonic());
  if (review.cluster_time) host_.node_clock.follow(*review.cluster_time);
  for (Error& warning : review.warnings) host_.on_warning(std::move(warning));
}

void Cluster::follow_levels(const ClusterHealth& health) {
  const metadata::FeatureLevel required = membership_->required_level();
  metadata::FeatureLevel level = required;
  for (bus::PeerIndex peer = 0; peer < quorums_.count(); ++peer) {
    const PeerHealth& member = health.members.at(peer);
    if (member.levels.required <= metadata::kNewestFeatureLevel) level = std::max(level, member.levels.required);
    // Such a link is older than this node's level. The next handshake fails.
    if (member.reachable && member.levels.supported < required) {
      bus_->disconnect(peer, Error(Errc::kFeatureLevel, fmt::format("the peer's release lacks feature level {}; upgrade it", required)));
    }
  }
  if (level == required || host_.clock.monotonic() < next_level_write_at_) return;
  next_level_write_at_ = host_.clock.monotonic() + kLevelWriteInterval;
  level_writer_ = std::jthread([this, level] { require_or_warn(level); });  // a slow sync must not delay heartbeats
}

void Cluster::require_or_warn(metadata::FeatureLevel level) {
  if (auto stored = membership_->require_level(level); !stored) host_.on_warning(std::move(stored).error());
}

void Cluster::publish(const ClusterHealth& health) {
  std::unique_lock lock(mutex_);
  const ClusterHealth before = std::exchange(health_, health);
  if (std::ranges::none_of(health.members, &PeerHealth::has_cut_link)) links_whole_at_ = host_.clock.monotonic();
  lock.unlock();
  published_.notify_all();
  if (before == health) return;
  for (const auto& shard : shards_) shard->peers().shard.post([replicas = shard.get(), health] { replicas->set_health(health); });
  if (!options_.on_event) return;
  for (std::size_t i = 0; i < quorums_.count(); ++i) {
    if (i == options_.bus.self || before.members[i].reachable == health.members[i].reachable) continue;
    options_.on_event(
        fmt::format("node '{}' is {}", options_.bus.members[i].name, health.members[i].reachable ? "reachable" : "unreachable"));
  }
  if (before.has_quorum != health.has_quorum) options_.on_event(health.has_quorum ? "quorum reached" : "quorum lost; writes will fail");
}

ClusterStatus Cluster::status() const {
  const std::vector<bus::PeerStats> links = bus_->stats();
  const std::lock_guard lock(mutex_);
  ClusterStatus out{
      .name = options_.bus.cluster, .self = options_.bus.self, .has_quorum = health_.has_quorum, .feature_level = host_.feature_level};
  for (std::size_t i = 0; i < quorums_.count(); ++i) {
    const bus::Member& member = options_.bus.members[i];
    const PeerHealth& peer = health_.members[i];
    out.members.push_back(
        {member.name, member.address, peer.reachable, peer.has_space, peer.draining, peer.caught_up, links[i], peer.levels});
    out.members.back().has_cut_link = peer.has_cut_link && host_.clock.monotonic() - links_whole_at_ > kCutLinkReportDelay;
    out.members.back().readings = watch_.readings(i);
    out.members.back().in_sync = peer.in_sync;
  }
  return out;
}

Result<void> Cluster::check_ready() const {
  if (const std::lock_guard lock(mutex_); !health_.has_quorum) {
    return fail(Errc::kNoQuorum, fmt::format("this node reaches fewer than {} of {} nodes", quorums_.replication(), quorums_.count()));
  }
  for (const auto& shard : shards_) {
    const ShardReplicas::Summary summary = shard->summary();
    if (summary.catalog_problem) return fail(*summary.catalog_problem);
    if (!summary.joined) return fail(Errc::kReplicaBehind, "the replicas on this node are catching up");
  }
  return {};
}

std::vector<ReplicaStatus> Cluster::replicas() const {
  std::vector<ReplicaStatus> out;
  for (const auto& shard : shards_) std::ranges::move(shard->replicas(), std::back_inserter(out));
  std::ranges::sort(out, {}, &ReplicaStatus::name);
  return out;
}

void Cluster::drain(std::chrono::milliseconds timeout) {
  draining_ = true;
  std::unique_lock lock(mutex_);
  published_.wait_for(lock, timeout, [this] {
    if (!health_.members.at(options_.bus.self).draining) return false;
    const bool has_successors = std::ranges::count_if(health_.members, &PeerHealth::can_lead) >= quorums_.replication();
    return !has_successors || std::ranges::all_of(shards_, [](const auto& shard) { return shard->summary().primaries == 0; });
  });
}

Result<void> Cluster::agree_on_level(metadata::FeatureLevel level, std::chrono::milliseconds timeout) {
  SLUICE_CHECK(check_all_support(status(), level));
  SLUICE_CHECK(membership_->require_level(level));
  std::unique_lock lock(mutex_);
  published_.wait_for(lock, timeout, [&] {
    return std::ranges::all_of(std::span(health_.members).first(quorums_.count()),
                               [&](const PeerHealth& member) { return member.levels.required >= level; });
  });
  lock.unlock();
  return check_all_require(status(), level);
}

}  // namespace sluice::node
