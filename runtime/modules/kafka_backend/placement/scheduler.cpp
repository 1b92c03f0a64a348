// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/scheduler.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/base/logging.hpp"
#include "runtime/modules/kafka_backend/placement/workers_api.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::placement::kafka {

namespace {

constexpr std::chrono::milliseconds kSchedulerInterval{100};
constexpr std::chrono::seconds kClaimDelay{1};  // lets the other workers load a new connector too
constexpr Epoch kSinkPlacement{1};              // the consumer group fences sinks

}  // namespace

Scheduler::Scheduler(store::kafka::Backend& backend, pipeline::Supervisor& supervisor, const config::PlacementConfig& placement,
                     std::function<void()> on_replaced)
    : SharedPlacer(supervisor, {.name = backend.internal().config().node, .noun = "worker", .placement = placement, .shares_sinks = true}),
      backend_(backend),
      meta_(backend.internal().meta()),
      roster_(backend.internal(), std::move(on_replaced)),
      restarts_(meta_.with_prefix("restart/")) {
  start_rounds(kSchedulerInterval, [this](const std::stop_token& stop) { run_round(stop); });
}

std::unique_ptr<ApiForwarder> Scheduler::forward_api(http::Router& router, const store::Store& store) {
  return std::make_unique<WorkersApi>(backend_.internal(), *this, router, store);
}

void Scheduler::leave() {
  join();
  shares_.clear();
  roster_.leave();
}

void Scheduler::run_round(const std::stop_token& stop) {
  const auto own = local();  // can wait for a reload
  if (stop.stop_requested()) return;
  const Overview overview = roster_.overview();
  run_granted(own->files, overview);
  supervisor().refresh_paused();
  follow_restarts();
  if (const auto claimed = claim(own->files, overview); !claimed)
    logging::Logger().warn("cannot claim connectors: {}", claimed.error().to_string());
  watch_plugins(overview);
  if (const auto stored = store_last_good(overview); !stored)
    logging::Logger().warn("cannot store the plugin versions: {}", stored.error().to_string());
  rebalance(overview, !roster_.isolated());
}

Result<void> Scheduler::store_last_good(const Overview& overview) {
  if (roster_.isolated()) return {};
  store::kafka::Properties rows;
  for (const auto& [key, assignment] : overview.assignments) {
    if (!overview.is_owner(name(), key) || !overview.can_run(*assignment.owner, key)) continue;
    const PluginRun run = last_good_to_store(overview, key);
    if (meta_.get(kLastGoodVersionPrefix + key).value != run.version) rows[kLastGoodVersionPrefix + key] = run.version;
    if (meta_.get(kLastGoodNodePrefix + key).value != run.node) rows[kLastGoodNodePrefix + key] = run.node;
  }
  return rows.empty() ? Result<void>() : meta_.put(rows);
}

bool Scheduler::needs_file_digests() {
  return std::ranges::any_of(roster_.overview().nodes, [](const NodeState& worker) {
    return worker.inventory && std::ranges::any_of(*worker.inventory, [](const auto& item) { return item.second.settings.empty(); });
  });
}

Result<void> Scheduler::reassign(const std::string& key, Epoch from, const std::string& node, const std::string& moved_to) {
  SLUICE_CHECK(meta_.sync());
  if (Epoch(meta_.get(kOwnerPrefix + key).revision) != from)
    return fail(pipeline::Errc::kBusy, fmt::format("connector '{}' was reassigned during the move", key));
  return meta_.put({{kMovedPrefix + key, moved_to}, {kOwnerPrefix + key, node}});
}

std::set<std::string> Scheduler::wanted(const pipeline::DesiredState& files, const Overview& overview) const {
  std::set<std::string> keys;
  const auto moves = plan_moves(overview.assignments, overview.nodes);
  for (const auto& connector : files.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (!overview.assignments.contains(config.key)) continue;
    const Assignment& current = overview.assignments.at(config.key);
    if (overview.is_owner(name(), config.key)) continue;
    if (!config.node.empty()) {
      if (!current.owner || !overview.can_run(*current.owner, config.key) || !current.definition.pinned) keys.insert(config.key);
    } else if (moves.contains(config.key) && overview.names[moves.at(config.key)] == name()) {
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
    if (due(key)) claims[kOwnerPrefix + key] = name();
  }
  return meta_.put(claims);
}

void Scheduler::run_granted(const pipeline::DesiredState& files, const Overview& overview) {
  Grants grants;
  std::map<std::string, SinkShare::Status> statuses;
  for (const auto& connector : files.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (!overview.assignments.contains(config.key)) continue;
    const Assignment& assignment = overview.assignments.at(config.key);
    const bool pinned = assignment.definition.pinned;
    // An isolated owner stops, so that its successor gets the origin's connections and locks.
    const bool owned =
        overview.is_owner(name(), config.key) && !is_handed_over(config.key, assignment.epoch) && (pinned || !roster_.isolated());
    if (config.type == config::ConnectorType::kSource) {
      if (owned) grants[config.key] = {assignment.epoch, config.type};
    } else if (owned || (config.parallel && !pinned)) {
      if (config.enabled) statuses[config.key] = shares_.try_emplace(config.key, backend_).first->second.update(config);
      grants[config.key] = {kSinkPlacement, config.type,
                            config.enabled ? statuses[config.key].partitions : std::set<client::PartitionRef>()};
    }
  }
  set_grants(std::move(grants), roster_.isolated() ? "this worker's session has timed out" : "");
  std::erase_if(shares_, [&](const auto& item) { return !statuses.contains(item.first); });
  for (auto& [key, share] : shares_) share.confirm();
  const std::lock_guard lock(status_mutex_);
  share_status_ = std::move(statuses);
}

Result<void> Scheduler::announce_restart(const std::string& key) {
  return meta_.put({{"restart/" + key + "/" + name(), "requested"}});
}

void Scheduler::follow_restarts() {
  for (const auto& [flag, row] : meta_.with_prefix("restart/")) {
    if (restarts_[flag].revision == row.revision) continue;
    const std::string key = flag.substr(0, flag.find('/'));
    const auto restarted = shares_.contains(key) && !flag.ends_with("/" + name()) ? supervisor().restart(key) : Result<void>();
    if (restarted || !restarted.error().is(pipeline::Errc::kBusy)) restarts_[flag] = row;
  }
}

std::optional<std::string> Scheduler::node_with_file(const std::string& key) {
  return roster_.overview().node_with_file(key, /*except=*/name());  // this worker's stored inventory may be stale
}

void Scheduler::amend(pipeline::ConnectorStatus& status) const {
  SharedPlacer::amend(status);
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

}  // namespace sluice::placement::kafka
