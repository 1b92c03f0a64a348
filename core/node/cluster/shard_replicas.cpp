// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/shard_replicas.hpp"

namespace sluice::node {
namespace {

constexpr std::chrono::milliseconds kSweepInterval{500};
constexpr std::chrono::milliseconds kDrainSweepInterval{50};
constexpr std::chrono::seconds kSlowDiskMemory{10};

}  // namespace

void ShardReplicas::start() {
  sweep();
  peers_.shard.cancel(timer_);
  timer_ = peers_.shard.after(peers_.health.members.at(peers_.self).draining ? kDrainSweepInterval : kSweepInterval, [this] { start(); });
}

void ShardReplicas::add(GroupId group, std::shared_ptr<ReplicaAgent> agent) {
  if (!agent->note_joined()) {
    const std::lock_guard lock(mutex_);
    summary_.joined = false;
  }
  agents_.insert_or_assign(group, std::move(agent));
}

void ShardReplicas::remove(GroupId group, const Error& cause) {
  if (const auto removed = agents_.extract(group)) removed.mapped()->detach(cause);
}

void ShardReplicas::remove_all(const Error& cause) {
  for (const auto& [group, agent] : std::exchange(agents_, {})) agent->detach(cause);
}

ReplicaAgent* ShardReplicas::find(GroupId group) const {
  const auto found = agents_.find(group);
  return found == agents_.end() ? nullptr : found->second.get();
}

void ShardReplicas::set_health(const ClusterHealth& health) {
  const ClusterHealth before = peers_.set_health(health);
  for (const auto& [group, agent] : agents_) agent->on_health_change(before);
  if (health.members.at(peers_.self).draining) start();
}

void ShardReplicas::sweep() {
  Summary summary{.caught_up = true, .joined = true, .in_sync = true, .replicas = narrow<std::uint32_t>(agents_.size())};
  std::vector<ReplicaStatus> replicas;
  replicas.reserve(agents_.size());
  for (const auto& [group, agent] : agents_) {
    const ReplicaStatus& status = replicas.emplace_back(agent->status());
    const bool normal = agent->replica().status() == vsr::Status::kNormal;
    // A group that needs an operator does not make the node unusable for the others.
    summary.caught_up = summary.caught_up && (status.caught_up || status.problem);
    summary.joined = summary.joined && (agent->note_joined() || status.problem);
    if (group == kMetadataGroup) summary.catalog_problem = status.problem;
    summary.primaries += agent->replica().is_primary() ? 1 : 0;
    if (group == kMetadataGroup && normal) summary.catalog_head = agent->replica().head().op;
    summary.in_sync = (agent->note_in_sync() || status.problem) && summary.in_sync;
    if (agent->note_slow_disk()) peers_.disk_slow_until = peers_.clock.monotonic() + kSlowDiskMemory;
    agent->rebalance();
    agent->sleep_if_idle();
  }
  const std::lock_guard lock(mutex_);
  summary_ = summary;
  replicas_.swap(replicas);
}

ShardReplicas::Summary ShardReplicas::summary() const {
  const std::lock_guard lock(mutex_);
  return summary_;
}

std::vector<ReplicaStatus> ShardReplicas::replicas() const {
  const std::lock_guard lock(mutex_);
  return replicas_;
}

}  // namespace sluice::node
