// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stop_token>

#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "runtime/modules/kafka_api/broker/dispatcher.hpp"
#include "runtime/modules/kafka_api/broker/topics.hpp"

namespace sluice::kafka_api {

struct BrokerOptions {
  bool auto_create_topics = true;
  std::uint32_t default_partitions = 1;
  std::optional<std::chrono::milliseconds> default_retention{};  // absent: keep every record
};

// What the handlers share. Thread-safe. It outlives the listener's threads, but not the log's: a completion that runs on a shard
// must not use it, and should post to its exchange first.
struct Broker {
  client::Client& client;  // its blocking calls belong in run_blocking
  client::LeaderClient& log;
  std::shared_ptr<Topics> topics;
  BrokerOptions options;
  // Runs the task on a small pool, or never if the listener stops.
  std::function<void(Task)> run_blocking;
  // The same for a task that only computes. [connection's thread]
  std::function<void(Task)> run_parallel;
  std::stop_token stop{};

  // Where the caller reaches a member, on the kind of port that it used for this node.
  [[nodiscard]] static Endpoint address_of(std::uint8_t member, const Caller& caller);
};

// A partition that this node leads.
struct LedPartition {
  const Topic* topic;
  client::PartitionRef ref;
  View view;
};

[[nodiscard]] constexpr std::int32_t leader_epoch(View view) {
  return static_cast<std::int32_t>(view.value() & INT32_MAX);
}

[[nodiscard]] constexpr client::Isolation isolation_of(std::int8_t isolation_level) {
  return isolation_level == 1 ? client::Isolation::kCommitted : client::Isolation::kUncommitted;
}

// Checks the caller's rights before the topic's existence, so that a limited key learns nothing about other streams.
[[nodiscard]] Outcome<const Topic*> find_topic(const TopicSet& topics, const Caller& caller, http::Role role, std::string_view name);
// `epoch` is the leader epoch that the client knows, or -1.
[[nodiscard]] Outcome<LedPartition> find_led_partition(const Broker& broker, const Outcome<const Topic*>& topic, std::int32_t index,
                                                       std::int32_t epoch);

// The Kafka error for a failed call on a partition. Clients may retry every code that it returns for an unexpected error.
[[nodiscard]] Refusal to_refusal(const Error& error);

// Reads the catalog, then calls `use(Call<Request>, TopicSetPtr)` on the connection's thread. Closes the connection if the catalog is
// unavailable, which sends the client to another node.
template <typename Request, typename Use>
void with_current_topics(const Broker& broker, Call<Request> call, Use use) {
  broker.topics->refresh([call = std::move(call), use = std::move(use)](Result<TopicSetPtr> topics) mutable {
    const std::shared_ptr<Exchange> exchange = call.exchange;
    if (!topics) return exchange->close(topics.error().message());
    exchange->post([call = std::move(call), use = std::move(use), topics = *std::move(topics)]() mutable { use(std::move(call), topics); });
  });
}

// Adds a handler that starts with with_current_topics().
template <typename Request, typename Use>
void add_with_topics(Dispatcher& dispatcher, const Broker& broker, Use use) {
  dispatcher.add<Request>([&broker, use](Call<Request> call) { with_current_topics(broker, std::move(call), use); });
}

// As with_current_topics(), but with a recent catalog if `is_enough(const TopicSet&, const Request&)` accepts that.
template <typename Request, typename IsEnough, typename Use>
void with_recent_topics(const Broker& broker, Call<Request> call, IsEnough is_enough, Use use) {
  if (const TopicSetPtr topics = broker.topics->recent(); topics && is_enough(*topics, call.request)) return use(std::move(call), topics);
  with_current_topics(broker, std::move(call), std::move(use));
}

}  // namespace sluice::kafka_api
