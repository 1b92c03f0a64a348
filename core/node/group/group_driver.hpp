// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/base/error.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// The event loop of a group, as the components of a GroupHost see it. All calls happen on the group's shard.
class GroupDriver {
 public:
  virtual ~GroupDriver() = default;
  // Feeds an event to the replica and carries out its effects.
  virtual void step(const vsr::Event& event) = 0;
  // Does all work that has become possible: appends, sends and applies entries. Does nothing when re-entered.
  virtual void drain() = 0;
  // Stops the group after a storage failure.
  virtual void fence(const Error& error) = 0;
  // True once the group is closing or fenced.
  [[nodiscard]] virtual bool is_stopped() const = 0;
  // True if the group is stopped, or waits to be reopened with a peer's checkpoint. No new work may start.
  [[nodiscard]] virtual bool is_silent() const = 0;
};

}  // namespace sluice::node
