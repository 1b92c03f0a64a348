// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>

#include "core/base/clock.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Notices when a topic of a connector gets more partitions or another partitioner. Worker thread only.
class LayoutWatch {
 public:
  explicit LayoutWatch(store::TopicAdmin& topics) : topics_(topics) {}

  // The connector uses the topic as described here.
  void watch(const client::TopicInfo& topic);
  void forget(const client::TopicName& topic) { watched_.erase(topic); }
  // Compares the layouts if that is due, and returns a topic whose layout has changed.
  [[nodiscard]] std::optional<client::TopicName> changed(Clock::Monotonic now);

 private:
  struct Watched {
    client::PartitionRef partition;
    client::KeyLayout layout;
  };

  store::TopicAdmin& topics_;
  std::map<client::TopicName, Watched> watched_;
  Clock::Monotonic next_check_{0};
};

}  // namespace sluice::pipeline
