// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/roster.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "runtime/base/logging.hpp"
#include "runtime/placement/messages.hpp"
#include "runtime/placement/plugin_versions.hpp"

namespace sluice::placement::kafka {

namespace {

using store::kafka::Properties;
using store::kafka::Steady;

constexpr std::chrono::seconds kHeartbeatInterval{1};
constexpr std::chrono::minutes kForgetWorkerAfter{10};

Properties removal_of(const std::string& node) {
  return {{"heartbeat/" + node, ""}, {"inventory/" + node, ""}, {"instance/" + node, ""}};
}

}  // namespace

Roster::Roster(store::kafka::InternalTopics& internal, std::function<void()> on_replaced)
    : meta_(internal.meta()),
      config_(internal.config()),
      on_replaced_(std::move(on_replaced)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Roster::publish(const Inventory& inventory) {
  const std::lock_guard lock(mutex_);
  inventory_ = as_text(encode(NodeReport{inventory}));
  changed_.notify_one();
}

void Roster::leave() {
  thread_ = {};
  if (instance_ != 0 && !replaced()) std::ignore = meta_.put(removal_of(config_.node));  // otherwise the session times out
}

bool Roster::replaced() const {
  return instance_ != 0 && meta_.get("instance/" + config_.node).revision > instance_;
}

bool Roster::isolated() const {
  const std::lock_guard lock(mutex_);
  return !last_beat_ || Steady::now() - *last_beat_ > config_.session_timeout;
}

void Roster::run(const std::stop_token& stop) {
  std::string inventory;
  for (;;) {
    std::unique_lock lock(mutex_);
    const bool early = changed_.wait_for(lock, stop, kHeartbeatInterval, [&] { return inventory != inventory_; });
    inventory = inventory_;
    lock.unlock();
    if (stop.stop_requested()) return;
    if (replaced()) {
      logging::Logger().error("another process has joined as worker '{}'; give each worker its own `backend.node`", config_.node);
      return on_replaced_();
    }
    if (inventory.empty()) continue;
    if (const auto stored = beat(inventory, early ? std::chrono::seconds(0) : kHeartbeatInterval); !stored) {
      logging::Logger().warn("no heartbeat was stored: {}", stored.error().to_string());
    }
  }
}

Result<void> Roster::beat(const std::string& inventory, std::chrono::seconds elapsed) {
  const auto started = Steady::now();
  Properties rows{{"heartbeat/" + config_.node, "up"}};
  if (meta_.get("inventory/" + config_.node).value != inventory) rows["inventory/" + config_.node] = inventory;
  if (instance_ == 0) rows["instance/" + config_.node] = "started";
  SLUICE_CHECK(meta_.put(rows));
  if (instance_ == 0) instance_ = meta_.get("instance/" + config_.node).revision;
  const auto heartbeats = meta_.with_prefix("heartbeat/");
  Properties forgotten;
  std::unique_lock lock(mutex_);
  last_beat_ = started;
  std::erase_if(peers_, [&](const auto& peer) { return !heartbeats.contains(peer.first); });
  for (const auto& [name, row] : heartbeats) {
    Peer& peer = peers_[name];
    peer.silent = std::exchange(peer.heartbeat, row.revision) == row.revision ? peer.silent + elapsed : std::chrono::seconds(0);
    if (peer.silent > kForgetWorkerAfter) forgotten.merge(removal_of(name));
  }
  lock.unlock();
  return meta_.put(forgotten);
}

// A rollback may replace the workers with others of new names, so the worker that had the newer version never returns. The version is
// forgotten some time after the last worker from before the upgrade has gone.
PluginRun Roster::last_good(const Overview& overview, const std::string& key) {
  const auto version = meta_.get(kLastGoodVersionPrefix + key);
  PluginRun run{version.value, meta_.get(kLastGoodNodePrefix + key).value};
  bool all_replaced = !run.version.empty() && meta_.get("instance/" + run.node).revision == 0;
  for (std::size_t i = 0; all_replaced && i < overview.names.size(); ++i) {
    if (!overview.can_run(i, key)) continue;
    all_replaced = meta_.get("instance/" + overview.names[i]).revision > version.revision &&
                   is_older_version(overview.nodes[i].inventory->at(key).plugin_version, run.version);
  }
  if (!all_replaced) {
    all_replaced_since_.erase(key);
    return run;
  }
  const auto now = Steady::now();
  return now - all_replaced_since_.try_emplace(key, now).first->second > kForgetWorkerAfter ? PluginRun{} : run;
}

Overview Roster::overview() {
  Overview out;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, row] : meta_.with_prefix("inventory/")) {
    Peer& peer = peers_[name];
    if (std::exchange(peer.inventory_revision, row.revision) != row.revision) {
      peer.inventory = decode_report(as_bytes(row.value)).value_or(NodeReport{}).inventory;
    }
    const bool alive = peer.silent < config_.session_timeout || meta_.get("heartbeat/" + name).revision > peer.heartbeat;
    out.names.push_back(name);
    out.nodes.push_back({alive ? std::optional(peer.inventory) : std::nullopt, alive, !alive, alive});
    for (const auto& [key, definition] : peer.inventory) {
      const bool owns = meta_.get(kOwnerPrefix + key).value == name;
      if (owns ? alive || definition.pinned : alive && !out.assignments.contains(key)) out.assignments[key].definition = definition;
    }
  }
  for (auto& [key, assignment] : out.assignments) {
    const auto owner = meta_.get(kOwnerPrefix + key);
    if (owner.revision == 0) continue;
    assignment.epoch = Epoch(owner.revision);
    assignment.definition.moved_to = meta_.get(kMovedPrefix + key).value;
    assignment.definition.last_good = last_good(out, key);
    assignment.owner = static_cast<std::size_t>(std::ranges::find(out.names, owner.value) - out.names.begin());
    if (assignment.owner != out.names.size()) continue;
    out.names.push_back(owner.value);
    out.nodes.push_back({.evicted = true});
  }
  return out;
}

}  // namespace sluice::placement::kafka
