// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/kafka/scheduler.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <utility>

#include <pthread.h>

#include "runtime/base/logging.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::workers {

namespace {

using pipeline::Change;

constexpr std::chrono::milliseconds kSchedulerInterval{100};
constexpr std::chrono::seconds kClaimDelay{1};  // lets the other workers load a new connector too
constexpr Epoch kSinkPlacement{1};              // the consumer group fences sinks

}  // namespace

Scheduler::Scheduler(store::kafka::Backend& backend, pipeline::Supervisor& supervisor, std::function<void()> on_replaced)
    : backend_(backend),
      meta_(backend.internal().meta()),
      supervisor_(supervisor),
      node_(backend.internal().config().node),
      roster_(backend.internal(), std::move(on_replaced)),
      restarts_(meta_.with_prefix("restart/")),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

std::vector<Change> Scheduler::apply(const pipeline::DesiredState& loaded, bool dry_run) {
  const std::lock_guard lock(reconcile_mutex_);
  auto next = cluster::LocalConnectors::of(loaded, node_, local_->inventory);
  for (const auto& connector : next.files.connectors) next.inventory.at(connector.config.key).pinned |= connector.config.node_local;
  std::map<std::string, Change> changes = cluster::diff_files(local_->files, next.files);
  if (!dry_run) {
    local_ = std::make_shared<cluster::LocalConnectors>(std::move(next));
    for (const Change& change : reconcile()) {
      if (change.action == Change::Action::kFailed) changes[change.key] = change;
    }
    roster_.publish(local_->inventory);
  }
  std::vector<Change> out(changes.size());
  std::ranges::transform(changes, out.begin(), [](const auto& item) { return item.second; });
  return out;
}

std::vector<Change> Scheduler::reconcile() {
  pipeline::DesiredState desired{.rejected = local_->files.rejected};
  for (const pipeline::DesiredConnector& connector : local_->files.connectors) {
    const auto grant = grants_.find(connector.config.key);
    if (grant == grants_.end() || grant->second.partitions.has_value() != (connector.config.type == config::ConnectorType::kSink)) continue;
    desired.connectors.push_back(connector);
    desired.connectors.back().placement = grant->second.placement;
    desired.connectors.back().partitions = grant->second.partitions;
  }
  auto changes = supervisor_.reconcile(desired);
  retry_reconcile_ = std::ranges::count(changes, Change::Action::kFailed, &Change::action) > 0;
  return changes;
}

void Scheduler::leave() {
  thread_ = {};
  shares_.clear();
  roster_.leave();
}

void Scheduler::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-placer");
  std::condition_variable_any timer;
  std::unique_lock lock(reconcile_mutex_);
  while (!timer.wait_for(lock, stop, kSchedulerInterval, [&] { return stop.stop_requested(); })) {
    const auto local = local_;
    lock.unlock();
    const Overview overview = roster_.overview();
    run_granted(local->files, overview);
    supervisor_.refresh_paused();
    follow_restarts();
    if (const auto claimed = claim(local->files, overview); !claimed)
      logging::Logger().warn("cannot claim connectors: {}", claimed.error().to_string());
    lock.lock();
  }
}

std::set<std::string> Scheduler::wanted(const pipeline::DesiredState& files, const Overview& overview) const {
  std::set<std::string> keys;
  const auto moves = cluster::plan_moves(overview.assignments, overview.nodes);
  for (const auto& connector : files.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (!overview.assignments.contains(config.key)) continue;
    const cluster::Assignment& current = overview.assignments.at(config.key);
    if (current.owner && overview.names[*current.owner] == node_) continue;
    if (!config.node.empty()) {
      if (!current.owner || !overview.can_run(*current.owner, config.key) || !current.definition.pinned) keys.insert(config.key);
    } else if (moves.contains(config.key) && overview.names[moves.at(config.key)] == node_) {
      if (!config.node_local || !current.owner) keys.insert(config.key);  // its state describes its first owner's files
    }
  }
  return keys;
}

Result<void> Scheduler::claim(const pipeline::DesiredState& files, const Overview& overview) {
  const auto now = store::kafka::Steady::now();
  const auto keys = roster_.isolated() ? std::set<std::string>() : wanted(files, overview);
  std::erase_if(wanted_since_, [&](const auto& item) { return !keys.contains(item.first); });
  const auto due = [&](const std::string& key) {
    return now - wanted_since_.try_emplace(key, now).first->second >= kClaimDelay || overview.names.size() == 1;
  };
  if (std::ranges::count_if(keys, due) == 0) return {};
  SLUICE_CHECK(meta_.sync());
  store::kafka::Properties claims;
  for (const std::string& key : wanted(files, roster_.overview())) {
    if (due(key)) claims[kOwnerPrefix + key] = node_;
  }
  return meta_.put(claims);
}

void Scheduler::run_granted(const pipeline::DesiredState& files, const Overview& overview) {
  std::map<std::string, Grant> grants;
  std::map<std::string, SinkShare::Status> statuses;
  for (const auto& connector : files.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (!overview.assignments.contains(config.key)) continue;
    const cluster::Assignment& assignment = overview.assignments.at(config.key);
    const bool pinned = assignment.definition.pinned;
    // An isolated owner stops, so that its successor gets the origin's connections and locks.
    const bool owned = assignment.owner && overview.names[*assignment.owner] == node_ && (pinned || !roster_.isolated());
    if (config.type == config::ConnectorType::kSource) {
      if (owned) grants[config.key] = {assignment.epoch};
    } else if (owned || (config.parallel && !pinned)) {
      if (config.enabled) statuses[config.key] = shares_.try_emplace(config.key, backend_).first->second.update(config);
      grants[config.key] = {kSinkPlacement, config.enabled ? statuses[config.key].partitions : std::set<client::PartitionRef>()};
    }
  }
  if (const std::lock_guard lock(reconcile_mutex_); retry_reconcile_ || grants != grants_) {
    grants_ = std::move(grants);
    for (const Change& change : reconcile()) {
      const logging::Logger log(change.key);
      if (change.action == Change::Action::kAdded) log.info("assigned to this worker");
      if (change.action == Change::Action::kRemoved)
        log.info("stopped: {}", roster_.isolated() ? "this worker's session has timed out" : "assigned to another worker");
      if (change.action == Change::Action::kFailed) log.warn("cannot apply the assignment: {}", change.error);
    }
  }
  std::erase_if(shares_, [&](const auto& item) { return !statuses.contains(item.first); });
  for (auto& [key, share] : shares_) share.confirm();
  const std::lock_guard lock(status_mutex_);
  share_status_ = std::move(statuses);
}

Result<void> Scheduler::announce_restart(const std::string& key) {
  return meta_.put({{"restart/" + key + "/" + node_, "requested"}});
}

void Scheduler::follow_restarts() {
  for (const auto& [name, row] : meta_.with_prefix("restart/")) {
    if (restarts_[name].revision == row.revision) continue;
    const std::string key = name.substr(0, name.find('/'));
    const auto restarted = shares_.contains(key) && !name.ends_with("/" + node_) ? supervisor_.restart(key) : Result<void>();
    if (restarted || !restarted.error().is(pipeline::Errc::kBusy)) restarts_[name] = row;
  }
}

std::optional<std::string> Scheduler::node_with_file(const std::string& key) {
  const Overview overview = roster_.overview();
  for (std::size_t i = 0; i < overview.names.size(); ++i) {
    if (overview.names[i] != node_ && overview.can_run(i, key) && !overview.nodes[i].inventory->at(key).is_stored())
      return overview.names[i];
  }
  return std::nullopt;
}

void Scheduler::amend(pipeline::ConnectorStatus& status) const {
  if (status.state != pipeline::State::kRunning) return;
  Result<void> health = backend_.internal().connection()->check();
  const std::lock_guard lock(status_mutex_);
  const auto share = share_status_.find(status.key);
  if (status.type == config::ConnectorType::kSink && (share == share_status_.end() || share->second.joining)) {
    status.state = pipeline::State::kConnecting;
    if (health && share != share_status_.end() && share->second.problem) health = fail(*share->second.problem);
  }
  if (health) return;
  status.state = pipeline::State::kRetrying;
  status.last_error = pipeline::to_problem(pipeline::to_outcome(health.error()), system_clock().wall());
}

}  // namespace sluice::workers
