// SPDX-License-Identifier: Apache-2.0
// Moves a running connector. Its owner drains it first and assigns it last, so two instances never run at once.
#include <algorithm>

#include "runtime/base/logging.hpp"
#include "runtime/placement/shared_placer.hpp"

namespace sluice::placement {

bool SharedPlacer::is_handed_over(const std::string& key, Epoch epoch) const {
  return handed_over_.contains(key) && handed_over_.at(key) == epoch;
}

// After a failure, the next round grants the connector again and starts it here. If the assignment was stored after all, the new
// owner's epoch fences this node.
Result<void> SharedPlacer::hand_over(const std::string& key, Epoch epoch, const std::string& node, bool by_operator) {
  if (stopping_) return fail(pipeline::Errc::kBusy, fmt::format("{} '{}' is shutting down", options_.noun, name_));
  logging::Logger(key).info("moving to {} '{}' {}", options_.noun, node, by_operator ? "on request" : "to even out the connectors");
  {
    const std::lock_guard lock(mutex_);
    grants_.erase(key);
    for (const pipeline::Change& change : reconcile()) {
      if (change.key == key && change.action == pipeline::Change::Action::kFailed)
        return fail(pipeline::Errc::kBusy, fmt::format("connector '{}' stays on '{}', because it did not stop in time", key, name_));
    }
  }
  logging::Logger(key).info("stopped for the move");
  // The target may have failed during the drain.
  SLUICE_CHECK(check_move(current_overview(), key, node));
  SLUICE_CHECK(reassign(key, epoch, node, by_operator ? node : ""));
  handed_over_[key] = epoch;
  return {};
}

Result<void> SharedPlacer::move(const std::string& key, const std::string& node) {
  const std::lock_guard lock(round_mutex_);
  const Overview overview = current_overview();
  SLUICE_CHECK(check_move(overview, key, node));
  const Epoch epoch = overview.assignments.at(key).epoch;
  if (!overview.is_owner(name_, key) || is_handed_over(key, epoch))
    return fail(pipeline::Errc::kBusy, fmt::format("connector '{}' has just left '{}'", key, name_));
  return node == name_ ? Result<void>() : hand_over(key, epoch, node, /*by_operator=*/true);
}

void SharedPlacer::rebalance(const Overview& overview, bool may_move) {
  if (!options_.placement.rebalance) return;
  const Clock::Monotonic now = system_clock().monotonic();
  rebalancer_.observe(overview, now);
  const bool is_outdated =
      std::ranges::any_of(overview.assignments, [this](const auto& item) { return is_handed_over(item.first, item.second.epoch); });
  if (!may_move || is_outdated) return;
  const std::optional<Handover> handover = rebalancer_.next(overview, now);
  if (!handover || overview.names[handover->from] != name_) return;
  // A failed connector stays. It may be quarantined for crashing the daemon, and would then crash the next one.
  std::vector<std::string> keys = handover->keys;
  for (const pipeline::ConnectorStatus& status : supervisor().glance()) {
    if (status.state == pipeline::State::kError) std::erase(keys, status.key);
  }
  const std::string& target = overview.names[handover->to];
  if (keys.empty()) return rebalancer_.give_up(target);
  const auto moved = hand_over(keys.front(), overview.assignments.at(keys.front()).epoch, target, /*by_operator=*/false);
  if (moved) return;
  logging::Logger(keys.front()).warn("rebalancing has stopped: {}", moved.error().to_string());
  rebalancer_.give_up(target);
}

}  // namespace sluice::placement
