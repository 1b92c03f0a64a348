// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/store/store.hpp"

namespace sluice::http {

// Finds the undeclared topics that sources have routed records to. Only the log knows them, so results are cached for a few seconds to
// keep the connector list cheap to poll. Thread-safe.
class RoutedTopics {
 public:
  using Sources = std::map<std::string, std::vector<config::StreamConfig>>;
  using Topics = std::map<std::string, std::set<client::TopicName>>;

  // Refreshes the cache if it is due, and returns it. Topics that any source declares are not searched.
  [[nodiscard]] Topics find(const store::Store& store, const Sources& sources, Clock::Monotonic now);
  [[nodiscard]] Topics cached();

 private:
  std::mutex mutex_;
  std::optional<Clock::Monotonic> refreshed_at_;
  Topics topics_;
};

}  // namespace sluice::http
