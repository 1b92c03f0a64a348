// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/replica_agent.hpp"

#include <algorithm>

#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/replication/view_confirmation.hpp"

namespace sluice::node {
namespace {

constexpr std::chrono::milliseconds kForwardPoll{10};
constexpr std::chrono::seconds kRebalanceDelay{3};  // the cluster is unchanged for this long before leadership moves back
constexpr std::chrono::seconds kRebalanceRetry{15};
constexpr std::uint32_t kTakeoverDoublingsMax = 5;
// Links also differ for a moment whenever a node starts or stops.
constexpr std::chrono::milliseconds kCutLinkDelay{400};
constexpr std::chrono::seconds kCutLinkRetry{1};
constexpr std::uint64_t kCaughtUpLagMax = 2 * vsr::kPipelineMax;
constexpr std::uint64_t kTakeoverLagMax = 16;

// The first view from `first` on that is congruent to `residue`.
View next_congruent(View first, std::uint64_t residue, std::uint64_t modulus) {
  return first + narrow<std::uint32_t>((residue % modulus + modulus - first.value() % modulus) % modulus);
}

// The commit that a primary states in the message.
std::optional<Op> stated_commit(const vsr::Message& message) {
  if (const auto* prepare = std::get_if<vsr::Prepare>(&message.body)) return prepare->commit;
  if (const auto* commit = std::get_if<vsr::Commit>(&message.body)) return commit->commit;
  if (const auto* start = std::get_if<vsr::StartView>(&message.body)) return start->commit;
  return std::nullopt;
}

std::string_view state_name(const vsr::Replica& replica) {
  switch (replica.status()) {
    case vsr::Status::kNormal:
      return replica.is_primary() ? "primary" : "backup";
    case vsr::Status::kViewChange:
      return "electing";
    case vsr::Status::kRecovering:
      return "recovering";
    case vsr::Status::kAmnesiac:
      return "rebuilding";
    case vsr::Status::kFenced:
      break;
  }
  return "failed";
}

}  // namespace

View initial_view(View created_view, GroupId group) {
  return next_congruent(created_view, group.value(), 3 * 5);
}

ReplicaAgent::ReplicaAgent(GroupDirectory group, std::string name, const ShardPeers& peers)
    : group_(group),
      name_(std::move(name)),
      peers_(peers),
      forwarder_(name_, peers, [this](bus::PeerIndex primary, const PrimaryRequest& request) { return send_request(primary, request); }) {}

void ReplicaAgent::attach(GroupHost& host, Execute execute) {
  host_ = &host;
  execute_ = std::move(execute);
  pacer_ = std::make_shared<ElectionPacer>(host.replica(), peers_, group_.group == kMetadataGroup, [this] { post_tick(); });
  in_sync_ = replica().status() == vsr::Status::kNormal && peers_.health.members.at(peers_.self).in_sync;  // a new group
  rebalance_at_ = peers_.clock.monotonic() + kRebalanceDelay;
  if (!peers_.health.should_lead) host.set_fitness(false);
}

void ReplicaAgent::detach(const Error& cause) {
  if (const auto pacer = std::exchange(pacer_, nullptr)) pacer->release_slot();
  host_ = nullptr;
  publish_leadership();
  detached_ = cause;
  forwarder_.fail_all(cause);
}

void ReplicaAgent::submit(PrimaryRequest request, bool await_local, Completion<Committed> done) {
  if (detached_) return done(fail(*detached_));
  if (auto stuck = host_->standstill()) return done(fail(*std::move(stuck)));
  if (request.kind != RequestKind::kBarrier) wake();  // so that a primary that does not respond is replaced
  request.group = group_.group;
  forwarder_.submit(std::move(request), await_local, std::move(done));
  on_progress();
}

void ReplicaAgent::barrier(Completion<void> done) {
  submit({}, true,
         [done = std::move(done)](Result<Committed> result) mutable { done(result ? Result<void>() : fail(std::move(result).error())); });
}

bool ReplicaAgent::send_request(bus::PeerIndex primary, const PrimaryRequest& request) {
  if (primary != peers_.self) {
    const bus::Lane lane = request.kind == RequestKind::kBarrier ? bus::Lane::kControl : bus::Lane::kBulk;
    return peers_.transport(primary, lane, FrameType::kRequest, encode_frame(request), request.body);
  }
  peers_.shard.post([self = shared_from_this(), primary, request] {
    if (self->host_ != nullptr) self->on_request(primary, request);
  });
  return true;
}

void ReplicaAgent::on_request(bus::PeerIndex from, const PrimaryRequest& request) {
  auto reply = [this, from, attempt = request.attempt](Result<Committed> result) {
    PrimaryReply out{group_.group, attempt, std::move(result)};
    if (from == peers_.self) return deliver(std::move(out));
    peers_.send(from, FrameType::kReply, encode_frame(out));
  };
  if (!host_->leads()) return reply(fail(host_->refusal()));
  if (request.kind == RequestKind::kBarrier) {
    return host_->confirm_view([host = host_, reply](Result<void> confirmed) {
      if (!confirmed) return reply(fail(std::move(confirmed).error()));
      reply(Committed{.entry = {host->commit(), {}, {}}});
    });
  }
  if (request.view != host_->view()) return reply(fail(Errc::kNotPrimary, "the request is for another view"));
  if (request.kind == RequestKind::kAppend && !peers_.health.quorum_has_space) {
    return reply(fail(log::Errc::kStorageFull, "too few nodes have free disk space to store new records. See `sluice cluster status`"));
  }
  wake();
  execute_(request, reply);
}

// A primary of release 0.1 responds without confirming its view, so this replica confirms it instead.
void ReplicaAgent::on_reply(PrimaryReply reply) {
  const PrimaryRequest* request = forwarder_.request_of(reply.attempt);
  if (request == nullptr) return;
  const PeerHealth& primary = peers_.health.members.at(request->view.value() % peers_.names.size());
  const bool from_state = reply.result ? request->kind == RequestKind::kBarrier : needs_confirmation(reply.result.error());
  if (!from_state || primary.levels.supported > metadata::FeatureLevel::kInitial) return deliver(std::move(reply));
  const bool same_view = request->view == host_->view();
  host_->confirm_view([this, same_view, reply = std::move(reply)](const Result<void>& confirmed) mutable {
    if (!confirmed || !same_view) reply.result = fail(Errc::kNotPrimary, "the primary is not confirmed");
    deliver(std::move(reply));
  });
}

void ReplicaAgent::deliver(PrimaryReply reply) {
  forwarder_.on_reply(std::move(reply));
  on_progress();
}

// The work is posted because the host calls this from inside its own methods.
void ReplicaAgent::on_progress() {
  publish_leadership();
  if (pacer_) pacer_->review();
  if (host_ == nullptr || advance_posted_) return;
  if (forwarder_.empty() && !(replica().leads() && replica().commit() > announced_commit_)) return;
  advance_posted_ = true;
  peers_.shard.post([self = shared_from_this()] {
    self->advance_posted_ = false;
    self->advance();
  });
}

vsr::Tick ReplicaAgent::next_tick() {
  return pacer_ ? pacer_->next_tick() : vsr::Tick{};
}

void ReplicaAgent::post_tick() {
  peers_.shard.post([self = shared_from_this()] {
    if (self->host_ != nullptr) self->host_->is_paused() ? self->pacer_->release_slot() : self->host_->tick();
  });
}

void ReplicaAgent::advance() {
  if (host_ == nullptr) return;
  announce_commit();
  if (const auto stuck = host_->standstill()) return forwarder_.fail_all(*stuck);
  forwarder_.advance(host_->view(), host_->commit());
  if (forwarder_.empty() || std::exchange(timer_set_, true)) return;
  host_->log().options().after(kForwardPoll * peers_.slowdown.highest, [self = shared_from_this()] {
    self->timer_set_ = false;
    self->advance();
  });
}

// Sends the next heartbeat early, so that readers on backups do not wait for it. An earlier message of this view has passed the same
// durability gate.
void ReplicaAgent::announce_commit() {
  if (!host_->leads() || announced_view_ != host_->view() || replica().commit() <= announced_commit_) return;
  const vsr::Message message{vsr::ReplicaIndex(peers_.self), host_->view(), vsr::Commit{replica().commit()}};
  announced_commit_ = replica().commit();
  peers_.broadcast(FrameType::kReplication, bus::encode_vsr(group_.group, group_.incarnation, message));
}

void ReplicaAgent::send(vsr::ReplicaIndex to, const vsr::Message& message, const Cargo& cargo) {
  if (const auto commit = stated_commit(message)) {
    announced_view_ = message.view;
    announced_commit_ = *commit;
  }
  peers_.transport(to.value(), bus::lane_of(message), FrameType::kReplication, bus::encode_vsr(group_.group, group_.incarnation, message),
                   {cargo.bytes, cargo.owner});
}

void ReplicaAgent::on_message(const bus::VsrEnvelope& envelope) {
  if (envelope.incarnation != group_.incarnation) return;
  if (envelope.message.view != host_->view() || !is_probe_traffic(envelope.message)) wake();
  if (const auto commit = stated_commit(envelope.message)) {
    heard_commit_ = std::max(heard_commit_, *commit);
    if (!sync_goal_ || envelope.message.view > host_->view()) sync_goal_ = heard_commit_;
  }
  host_->receive(envelope.message, {envelope.payload.bytes, envelope.payload.owner});
  if (pacer_) pacer_->on_message(envelope.message);
}

void ReplicaAgent::sleep_if_idle() {
  publish_leadership();
  if (std::exchange(active_, false) || host_->is_paused() || !host_->leads() || !peers_.health.should_lead) return;
  if (host_->pause_if_idle()) peers_.broadcast(FrameType::kSleep, encode_frame(GroupMark{group_.group, host_->view(), host_->commit()}));
}

void ReplicaAgent::on_sleep(const GroupMark& mark) {
  const bus::PeerIndex primary = narrow<bus::PeerIndex>(mark.view.value() % peers_.names.size());
  const bool current = mark.view == host_->view() && mark.commit == host_->commit();
  // A backup sleeps only while the failure detector can wake it.
  if (current && peers_.health.members.at(primary).reachable && host_->pause_if_idle()) return pacer_->release_slot();
  peers_.send(primary, FrameType::kWake, encode_frame(mark));
}

void ReplicaAgent::wake() {
  active_ = true;
  if (!host_->is_paused()) return;
  const vsr::ReplicaIndex primary = replica().primary();
  if (replica().is_primary() || !peers_.health.members.at(primary.value()).reachable) return host_->tick();
  // Node heartbeats have stood in for the group's. Repeating the primary's last heartbeat restarts the election timeout.
  host_->receive({primary, host_->view(), vsr::Commit{replica().commit()}}, {});
  peers_.send(primary.value(), FrameType::kWake, encode_frame(GroupMark{.group = group_.group}));
}

void ReplicaAgent::on_health_change(const ClusterHealth& before) {
  const ClusterHealth& now = peers_.health;
  const Clock::Monotonic stable_at = peers_.clock.monotonic() + kRebalanceDelay;
  rebalance_at_ = std::max(rebalance_at_, stable_at);
  for (std::size_t i = 0; i < peers_.names.size(); ++i) {
    if (before.members[i].reachable == now.members[i].reachable && before.members[i].link == now.members[i].link) continue;
    rebalance_at_ = stable_at;
    if (before.members[i].link != now.members[i].link) pacer_->on_link_change();
    if (i == replica().primary().value() && !now.members[i].reachable && !host_->is_paused()) post_tick();
    // A backup checks on its primary. A primary brings a returning backup up to date.
    if (replica().is_primary() ? now.members[i].reachable : i == replica().primary().value()) wake();
  }
  if (before.should_lead != now.should_lead) {
    wake();
    host_->set_fitness(now.should_lead);
  }
  on_progress();
}

void ReplicaAgent::rebalance() {
  const ClusterHealth& health = peers_.health;
  const std::size_t count = peers_.names.size();
  if (replica().status() != vsr::Status::kNormal || !health.has_quorum) return;
  if (replica().is_primary()) {
    if (takeovers_ != 0 && peers_.clock.monotonic() > rebalance_at_) takeovers_ = 0;
    for (std::size_t i = 0; health.members.at(peers_.self).draining && i < count; ++i) {
      const std::size_t successor = (group_.group.value() / count + i) % count;
      if (!health.members.at(successor).can_lead() || !health.members.at(successor).caught_up) continue;
      begin_view_led_by(successor);
      return;
    }
    return;
  }
  if (health.members.at(peers_.self).has_cut_link) return;
  if (health.members.at(replica().primary().value()).has_cut_link) return bridge_cut_link();
  if (group_.group.value() % count == peers_.self) take_back();
}

// A node that is slower than the others would soon lose the group again.
void ReplicaAgent::take_back() {
  const ClusterHealth& health = peers_.health;
  const Clock::Monotonic now = peers_.clock.monotonic();
  if (now < std::max(rebalance_at_, peers_.disk_slow_until) || peers_.slowdown.own > 2 * peers_.slowdown.of_quorum) return;
  const bool connected = health.members.at(replica().primary().value()).reachable;
  if (!connected || !health.members.at(peers_.self).can_lead() || !health.should_lead || lag() > kTakeoverLagMax) return;
  if (begin_view_led_by(peers_.self)) rebalance_at_ = now + kRebalanceRetry * (1U << std::min(takeovers_++, kTakeoverDoublingsMax));
}

// Some node cannot reach the primary. The first member from the preferred one on that has all its links takes over.
void ReplicaAgent::bridge_cut_link() {
  const Clock::Monotonic now = peers_.clock.monotonic();
  if (now < std::max(bridge_at_, peers_.cut_links_changed_at + kCutLinkDelay)) return;
  if (!peers_.health.should_lead || lag() > kCaughtUpLagMax) return;
  const std::size_t count = peers_.names.size();
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t candidate = (group_.group.value() + i) % count;
    const PeerHealth& member = peers_.health.members.at(candidate);
    if (!member.can_lead() || member.has_cut_link) continue;
    if (candidate != peers_.self) return;
    if (begin_view_led_by(candidate)) bridge_at_ = now + kCutLinkRetry;
    return;
  }
}

// A replica that receives a request for view v + 1 follows its sender into view v. An ordinary view change then decides the log.
bool ReplicaAgent::begin_view_led_by(std::size_t member) {
  if (!pacer_->try_take_slot()) return false;
  const std::size_t count = peers_.names.size();
  vsr::Message message{vsr::ReplicaIndex(peers_.self), next_congruent(host_->view().next(), member, count).next(), vsr::StartViewChange{}};
  peers_.broadcast(FrameType::kReplication, bus::encode_vsr(group_.group, group_.incarnation, message));
  message.from = vsr::ReplicaIndex(narrow<std::uint8_t>((peers_.self + 1U) % count));  // the replica ignores its own messages
  host_->receive(message, {});
  return true;
}

std::uint64_t ReplicaAgent::lag() const {
  return std::max(heard_commit_, host_->commit()) - host_->commit();
}

bool ReplicaAgent::note_joined() {
  joined_ = joined_ || (replica().status() == vsr::Status::kNormal && lag() <= kCaughtUpLagMax);
  return joined_;
}

bool ReplicaAgent::note_in_sync() {
  if (in_sync_ && peers_.health.has_quorum && host_->is_paused()) return true;
  const bool is_normal = replica().status() == vsr::Status::kNormal;
  const bool takes_part = is_normal || replica().status() == vsr::Status::kViewChange;
  if (!takes_part || !peers_.health.has_quorum || lag() > kCaughtUpLagMax || host_->lacks_space()) {
    in_sync_ = false;
    sync_goal_.reset();
  } else if (is_normal && !in_sync_) {
    // Under load a backup always lags a little, so the goal is the first commit that it hears.
    if (sync_goal_) {
      in_sync_ = host_->commit() >= *sync_goal_;
    } else if (replica().is_primary()) {
      sync_goal_ = replica().head().op;
      wake();  // a successor responds to its heartbeat
    } else {
      peers_.send(replica().primary().value(), FrameType::kWake, encode_frame(GroupMark{.group = group_.group}));
    }
  }
  return in_sync_;
}

bool ReplicaAgent::note_slow_disk() {
  return replica().durable() < std::exchange(disk_goal_, std::min(replica().commit(), replica().held()));
}

ReplicaStatus ReplicaAgent::status() const {
  return {.name = name_,
          .state = state_name(replica()),
          .view = host_->view(),
          .primary = replica().primary().value(),
          .applied = host_->commit(),
          .lag = lag(),
          .idle = host_->is_paused(),
          .caught_up = replica().status() != vsr::Status::kAmnesiac && lag() <= kCaughtUpLagMax,
          .problem = host_->standstill()};
}

}  // namespace sluice::node
