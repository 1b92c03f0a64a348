// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "runtime/modules/kafka_backend/store/rdkafka/client.hpp"

namespace sluice::store::kafka {

// A client of one Kafka consumer group. It takes part in assignment and commits offsets, but fetches nothing. Kafka accepts its commits
// while it is a current member, or while the group has no members. One thread calls subscribe(), poll() and release(); the rest is
// thread-safe.
class ConsumerGroup {
 public:
  struct Committed {
    std::int64_t offset = RD_KAFKA_OFFSET_INVALID;
    std::string metadata{};
  };
  struct Membership {
    std::optional<std::set<TopicPartition>> assigned{};  // absent during a rebalance
    std::optional<Error> problem{};
  };
  struct Shared;

  ConsumerGroup(std::string id, Client client, std::shared_ptr<Shared> shared)
      : id_(std::move(id)), client_(std::move(client)), shared_(std::move(shared)) {}
  [[nodiscard]] static Result<std::shared_ptr<ConsumerGroup>> open(const std::shared_ptr<Connection>& connection, const std::string& id);
  ~ConsumerGroup();

  [[nodiscard]] Result<void> subscribe(const std::set<std::string>& topics);
  // Does not block. Once this has reported a rebalance, the group waits for release().
  [[nodiscard]] Membership poll();
  // Lets the rebalance continue. Call it after the sink has stopped and committed.
  void release();
  // Kafka does not check that a member commits only its own partitions.
  [[nodiscard]] bool may_commit(const TopicPartition& partition) const;

  [[nodiscard]] Result<Committed> committed(const TopicPartition& partition) const;
  [[nodiscard]] Result<void> commit(const std::map<TopicPartition, Committed>& offsets) const;

 private:
  std::string id_;
  Client client_;
  std::shared_ptr<Shared> shared_;
  std::set<std::string> topics_;
};

}  // namespace sluice::store::kafka
