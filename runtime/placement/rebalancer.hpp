// SPDX-License-Identifier: Apache-2.0
// Decides which running connectors move to another node. No I/O.
#pragma once

#include <chrono>
#include <set>

#include "core/base/clock.hpp"
#include "core/base/result.hpp"
#include "runtime/placement/placement.hpp"

namespace sluice::placement {

// Whether the connector's owner may hand it to `node`. Passes if that node is the owner.
// Errors: pipeline.connector_not_found, pipeline.not_movable.
[[nodiscard]] Result<void> check_move(const Overview& overview, const std::string& key, const std::string& node);

struct Handover {
  std::size_t from = 0;
  std::size_t to = 0;
  std::vector<std::string> keys{};  // any one of them may move; the most recently placed comes first
};

// The next step towards even connector counts, from the busiest node to one of `targets`. A step needs a difference of two, so the steps
// end. All nodes get the same result from the same overview, so only one of them acts at a time.
[[nodiscard]] std::optional<Handover> plan_handover(const Overview& overview, const std::set<std::size_t>& targets);

// Fills a node that has joined or returned, once no node has changed its health for `delay`. The delay doubles for a node that keeps
// returning. Other causes of uneven counts, such as a removed connector, move nothing. Not thread-safe.
class Rebalancer {
 public:
  explicit Rebalancer(std::chrono::milliseconds delay) : delay_(delay) {}

  // Call it in every round.
  void observe(const Overview& overview, Clock::Monotonic now);
  // `overview` is the one last observed.
  [[nodiscard]] std::optional<Handover> next(const Overview& overview, Clock::Monotonic now);
  // Moves nothing more to the node until it returns again.
  void give_up(const std::string& node) { nodes_[node].needs_connectors = false; }

 private:
  struct History {
    bool healthy = false;
    bool evicted = false;  // since it was last healthy
    bool needs_connectors = true;
    unsigned doublings = 0;
    std::optional<Clock::Monotonic> returned_at{};
  };

  std::chrono::milliseconds delay_;
  std::map<std::string, History> nodes_;
  Clock::Monotonic changed_at_{};
};

}  // namespace sluice::placement
