// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/coordinator.hpp"

#include <pthread.h>
#include <algorithm>
#include <condition_variable>

#include "core/client/answer.hpp"
#include "core/client/types.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::cluster {
namespace {

using pipeline::Change;

constexpr std::chrono::milliseconds kRoundInterval{200};
constexpr std::chrono::seconds kCatalogTimeout{15};
constexpr std::chrono::seconds kSpreadGrace{3};
constexpr std::chrono::seconds kIsolationGrace{2};  // without a quorum for this long, a node stops the connectors that others may take

// The catalog commands that are this node's to propose. A claim defines first, which fails if another node claimed in the meantime.
std::vector<metadata::Command> commands_for(std::size_t self, const Assignments& assignments, const std::vector<NodeState>& nodes,
                                            const std::vector<pipeline::ConnectorStatus>& running) {
  const Inventory& own = *nodes[self].inventory;
  std::vector<metadata::Command> commands;
  auto moves = plan_moves(assignments, nodes);
  // After `cluster recover`, a partition may have seen a newer placement than the catalog has. Each new claim raises the epoch.
  for (const pipeline::ConnectorStatus& connector : running) {
    const bool fenced = connector.last_error && connector.last_error->code == error_info(client::Errc::kFenced).name;
    const bool owned = own.contains(connector.key) && assignments.contains(connector.key) && assignments.at(connector.key).owner == self;
    if (fenced && owned) moves.try_emplace(connector.key, self);
  }
  for (const auto& [key, owner] : moves) {
    if (owner != self) continue;
    commands.emplace_back(
        metadata::DefineConnector{key, assignments.contains(key) ? assignments.at(key).revision : Op(0), encode(own.at(key))});
    commands.emplace_back(metadata::PlaceConnector{key, {self + 1, 0}});
  }
  for (const auto& [key, assignment] : assignments) {
    if (assignment.owner.value_or(self) != self) continue;
    const auto has_file = [&name = key](const NodeState& node) { return node.inventory && node.inventory->contains(name); };
    if (std::ranges::none_of(nodes, has_file)) {
      commands.emplace_back(metadata::RemoveConnector{key});
    } else if (assignment.owner && own.contains(key) && own.at(key) != assignment.definition) {
      commands.emplace_back(metadata::DefineConnector{key, assignment.revision, encode(own.at(key))});
    }
  }
  return commands;
}

}  // namespace

Coordinator::Coordinator(node::Node& node, pipeline::Supervisor& supervisor)
    : node_(node), supervisor_(supervisor), survey_(*node.cluster()), thread_([this](const std::stop_token& stop) { run(stop); }) {}

std::vector<Change> Coordinator::apply(const pipeline::DesiredState& loaded, bool dry_run) {
  const node::ClusterStatus status = node_.cluster()->status();
  const std::lock_guard reconciling(reconcile_mutex_);
  LocalConnectors next = LocalConnectors::of(loaded, status.members[status.self].name, local_.inventory);
  std::map<std::string, Change> changes = diff_files(local_.files, next.files);
  if (!dry_run) {
    local_ = std::move(next);
    for (const Change& change : supervisor_.reconcile(local_.select(owned_))) {
      if (change.action != Change::Action::kFailed) continue;
      changes[change.key] = change;
      retry_reconcile_ = true;
    }
    // Published last, so that a removed connector has drained before another node takes it.
    const std::lock_guard lock(mutex_);
    inventory_ = local_.inventory;
  }
  std::vector<Change> out;
  out.reserve(changes.size());
  for (auto& [key, change] : changes) out.push_back(std::move(change));
  return out;
}

std::optional<NodeReport> Coordinator::report() const {
  const std::uint32_t reaches = reachable_members(node_.cluster()->status());
  const std::lock_guard lock(mutex_);
  if (!inventory_) return std::nullopt;
  return NodeReport{*inventory_, reaches};
}

Coordinator::Overview Coordinator::overview() const {
  const std::lock_guard lock(mutex_);
  Overview out = overview_;
  const auto add_unplaced = [&](const std::optional<Inventory>& inventory) {
    if (!inventory) return;
    for (const auto& [key, definition] : *inventory) out.assignments.try_emplace(key, Assignment{.definition = definition});
  };
  add_unplaced(inventory_);
  for (const NodeState& node : out.nodes) add_unplaced(node.inventory);
  return out;
}

std::optional<std::string> Coordinator::node_with_file(const std::string& key) const {
  const node::ClusterStatus status = node_.cluster()->status();
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < overview_.nodes.size(); ++i) {
    const std::optional<Inventory>& inventory = i == status.self ? inventory_ : overview_.nodes[i].inventory;
    if (inventory && inventory->contains(key) && !inventory->at(key).is_stored()) return status.members.at(i).name;
  }
  return std::nullopt;
}

// Each node loads a stored definition at a different moment. Without a grace period, the first would claim every new connector.
bool Coordinator::is_spreading(const std::string& key, const std::vector<NodeState>& nodes) const {
  const auto since = stored_since_.find(key);
  if (since == stored_since_.end() || system_clock().monotonic() - since->second > kSpreadGrace) return false;
  const auto has = [&](const NodeState& node) { return node.inventory && node.inventory->contains(key); };
  return std::ranges::none_of(nodes, [&](const NodeState& node) { return has(node) && node.inventory->at(key).pinned; }) &&
         std::ranges::any_of(nodes, [&](const NodeState& node) { return node.healthy && !has(node); });
}

void Coordinator::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-placer");
  std::condition_variable_any interval;
  while (!stop.stop_requested()) {
    if (const auto own = report()) {
      // Elections and competing claims are expected. The next round starts from the catalog again.
      const auto round = run_round(own->inventory, stop);
      const bool expected = round || round.error().kind() == ErrorKind::kRetry || round.error().kind() == ErrorKind::kConflict ||
                            round.error().kind() == ErrorKind::kNotFound;
      if (!expected && !stop.stop_requested()) logging::Logger().warn("cannot place connectors: {}", round.error().to_string());
    }
    std::unique_lock lock(mutex_);
    interval.wait_for(lock, stop, kRoundInterval, [] { return false; });
  }
}

Result<void> Coordinator::run_round(const Inventory& own, const std::stop_token& stop) {
  const node::ClusterStatus status = node_.cluster()->status();
  const std::vector<NodeState> nodes = survey_.take(status, own);
  SLUICE_TRY(const Assignments assignments, read_assignments(nodes.size()));
  {
    const std::lock_guard lock(mutex_);
    overview_ = {assignments, nodes};
  }
  if (stop.stop_requested()) return {};
  run_owned(assignments, status);
  if (!status.has_quorum) return {};
  std::vector<NodeState> settled = nodes;
  for (NodeState& node : settled) {
    if (node.inventory)
      std::erase_if(*node.inventory,
                    [&](const auto& item) { return !assignments.contains(item.first) && is_spreading(item.first, nodes); });
  }
  for (const metadata::Command& command : commands_for(status.self, assignments, settled, supervisor_.glance())) {
    if (stop.stop_requested()) break;
    SLUICE_CHECK(client::Answer<void>::wait(kCatalogTimeout, [&](auto done) { node_.propose(command, std::move(done)); }));
  }
  return {};
}

Result<Assignments> Coordinator::read_assignments(std::size_t members) {
  using Snapshot = std::pair<metadata::Connectors::Map, std::set<std::string>>;
  const auto read = [&](auto done) {
    node_.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
      if (!catalog) return done(fail(std::move(catalog).error()));
      Snapshot copy((*catalog)->connectors(), {});
      for (const auto& [key, stored] : (*catalog)->stored_definitions()) copy.second.insert(key);
      done(std::move(copy));
    });
  };
  SLUICE_TRY(const Snapshot snapshot, client::Answer<Snapshot>::wait(kCatalogTimeout, read));
  std::erase_if(stored_since_, [&](const auto& item) { return !snapshot.second.contains(item.first); });
  for (const std::string& key : snapshot.second) stored_since_.try_emplace(key, system_clock().monotonic());
  Assignments out;
  for (const auto& [key, connector] : snapshot.first) {
    Assignment& assignment =
        out[key] = {.definition = decode_definition(connector.definition).value_or(Definition{}), .revision = connector.revision};
    // A placement from before `cluster recover` may name a member that no longer exists.
    if (!connector.placement || connector.placement->node.low - 1 >= members) continue;
    assignment.owner = connector.placement->node.low - 1;
    assignment.epoch = connector.placement->epoch;
  }
  return out;
}

void Coordinator::run_owned(const Assignments& assignments, const node::ClusterStatus& status) {
  const Clock::Monotonic now = system_clock().monotonic();
  if (status.has_quorum) quorum_seen_at_ = now;
  if (!quorum_seen_at_) return;
  const bool isolated = now - *quorum_seen_at_ > kIsolationGrace;
  std::map<std::string, Epoch> owned;
  for (const auto& [key, assignment] : assignments) {
    if (assignment.owner == status.self && (assignment.definition.pinned || !isolated)) owned[key] = assignment.epoch;
  }
  const std::lock_guard reconciling(reconcile_mutex_);
  // A file must not run in place of a stored definition that this node has yet to load.
  std::erase_if(owned, [&](const auto& item) {
    return stored_since_.contains(item.first) && local_.inventory.contains(item.first) && !local_.inventory.at(item.first).is_stored();
  });
  if (!std::exchange(retry_reconcile_, false) && owned == owned_) return;
  owned_ = std::move(owned);
  for (const Change& change : supervisor_.reconcile(local_.select(owned_))) {
    const logging::Logger log(change.key);
    if (change.action == Change::Action::kAdded) log.info("assigned to this node");
    if (change.action == Change::Action::kRemoved)
      log.info("stopped: {}", isolated ? "this node has no quorum" : "assigned to another node");
    if (change.action == Change::Action::kFailed) log.warn("cannot apply the assignment: {}", change.error);
    retry_reconcile_ = retry_reconcile_ || change.action == Change::Action::kFailed;
  }
}

}  // namespace sluice::cluster
