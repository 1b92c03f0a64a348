// SPDX-License-Identifier: Apache-2.0
// Topics under their Kafka names: `shop.orders` is shop/orders, and `events` is kafka/events.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <utility>

#include "core/client/leader_client.hpp"
#include "runtime/modules/kafka_api/protocol/types.hpp"

namespace sluice::kafka_api {

// Errors: kInvalidTopic, also for an internal topic.
[[nodiscard]] Outcome<client::TopicName> to_sluice_name(std::string_view kafka_name);
// Nothing if Kafka clients cannot address the topic.
[[nodiscard]] std::optional<std::string> to_kafka_name(const client::TopicName& name);

// Differs for a recreated or restored topic.
[[nodiscard]] Uuid topic_id(U128 cluster_id, Incarnation incarnation);

struct Topic {
  metadata::Topic stored;
  Uuid id{};

  [[nodiscard]] std::optional<client::PartitionRef> partition(std::int32_t index) const {
    if (index < 0 || std::cmp_greater_equal(index, stored.groups.size())) return std::nullopt;
    return client::PartitionRef{stored.groups[static_cast<std::size_t>(index)]};
  }
};

// The catalog at one moment. Immutable.
struct TopicSet {
  std::map<std::string, Topic, std::less<>> by_name{};  // by Kafka name
  std::map<client::TopicName, Topic> hidden{};          // internal topics, and those without a Kafka name

  [[nodiscard]] const Topic* find(std::string_view kafka_name) const {
    const auto found = by_name.find(kafka_name);
    return found == by_name.end() ? nullptr : &found->second;
  }
};
using TopicSetPtr = std::shared_ptr<const TopicSet>;

// Keeps the newest TopicSet. Thread-safe; create it with make_shared.
class Topics : public std::enable_shared_from_this<Topics> {
 public:
  explicit Topics(client::LeaderClient& log) : log_(log) {}

  // Reads the catalog. The result has every change that was acknowledged before the call. `done` runs on a shard's thread.
  void refresh(client::Completion<TopicSetPtr> done);
  // The result of a refresh in the last few seconds, or null. Starts another one if it is over a second old.
  [[nodiscard]] TopicSetPtr recent();

 private:
  void start_read();
  void finish_read(Result<client::CatalogTopics> catalog);
  [[nodiscard]] TopicSetPtr index(std::vector<metadata::Topic> topics);

  client::LeaderClient& log_;
  // Only the one read in progress uses these three.
  std::set<client::TopicName> warned_;
  std::optional<Op> indexed_op_;
  TopicSetPtr indexed_;

  std::mutex mutex_;  // guards the rest
  TopicSetPtr newest_;
  std::chrono::steady_clock::time_point read_at_;
  bool reading_ = false;
  std::vector<client::Completion<TopicSetPtr>> served_;   // by the read in progress
  std::vector<client::Completion<TopicSetPtr>> waiting_;  // for the next one
};

}  // namespace sluice::kafka_api
