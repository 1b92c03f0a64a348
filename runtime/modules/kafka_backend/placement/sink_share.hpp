// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <set>

#include "runtime/config/connector_config.hpp"
#include "runtime/modules/kafka_backend/store/backend.hpp"

namespace sluice::placement::kafka {

// This worker's membership in one sink's consumer group. Not thread-safe.
class SinkShare {
 public:
  struct Status {
    std::set<client::PartitionRef> partitions{};
    bool joining = true;
    std::optional<Error> problem{};
  };

  explicit SinkShare(store::kafka::Backend& backend) : backend_(backend) {}

  // Keeps the subscription equal to the sink's topics, and returns the partitions that this worker may deliver.
  [[nodiscard]] Status update(const config::ConnectorConfig& sink);
  // Call it once the sink runs with the partitions from update().
  void confirm();

 private:
  [[nodiscard]] Result<void> subscribe(const config::ConnectorConfig& sink);

  store::kafka::Backend& backend_;
  std::shared_ptr<store::kafka::ConsumerGroup> group_;
  store::kafka::Steady::time_point next_listing_;
  Result<void> subscribed_;
  bool has_topics_ = true;
};

}  // namespace sluice::placement::kafka
