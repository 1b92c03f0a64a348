// SPDX-License-Identifier: Apache-2.0
// The parts that the handlers for topic administration share.
#pragma once

#include "runtime/api/http/router.hpp"
#include "runtime/modules/kafka_api/broker/broker.hpp"

namespace sluice::kafka_api {

// Makes the changes that can harm a running connector. It calls the HTTP API's handlers, which check the connectors of all nodes.
// The calls block.
class TopicAdmin {
 public:
  TopicAdmin(http::Router router, std::stop_token stop) : router_(std::move(router)), stop_(std::move(stop)) {}

  [[nodiscard]] Outcome<void> delete_topic(const client::TopicName& name) const;
  [[nodiscard]] Outcome<void> add_partitions(const client::TopicName& name, std::int32_t total, bool dry_run) const;
  // The body of GET /api/v1/cluster, which asks every node.
  [[nodiscard]] Outcome<std::string> cluster_report() const;

 private:
  [[nodiscard]] Outcome<void> call(std::string method, const client::TopicName& name, std::string_view action, std::string body) const;
  [[nodiscard]] Outcome<std::string> send(std::string method, std::vector<std::string> segments, std::string body) const;

  http::Router router_;
  std::stop_token stop_;
};

// [blocking]
[[nodiscard]] Outcome<void> create_topic(const Broker& broker, const client::TopicName& name, const client::TopicOptions& options);
// The Kafka error for a failed change of the catalog.
[[nodiscard]] Refusal to_admin_refusal(const Error& error);

// Closes the connection if the request names too many topics. Each can cost a list of configs or an audit line.
template <typename Request>
[[nodiscard]] bool check_topic_count(const Call<Request>& call) {
  constexpr std::size_t kTopicsMax = 10'000;
  std::size_t count = 0;
  if constexpr (requires { call.request.topics; }) count += call.request.topics.size();
  if constexpr (requires { call.request.resources; }) count += call.request.resources.size();
  if constexpr (requires { call.request.topic_names; }) count += call.request.topic_names.size();
  if (count > kTopicsMax) call.exchange->close("its request names more than " + std::to_string(kTopicsMax) + " topics");
  return count <= kTopicsMax;
}

// Pairs the first item of each name with its outcome so far. As in Kafka, a request that repeats a topic does not change it.
template <typename Item>
[[nodiscard]] std::vector<std::pair<const Item*, Outcome<void>>> distinct_topics(const std::vector<Item>& items) {
  std::vector<std::pair<const Item*, Outcome<void>>> distinct;
  std::map<std::string_view, std::size_t> positions;
  for (const Item& item : items) {
    if (const auto [at, added] = positions.try_emplace(item.name, distinct.size()); added) {
      distinct.emplace_back(&item, Outcome<void>());
    } else {
      distinct[at->second].second = refuse(ErrorCode::kInvalidRequest, "the request names the topic twice");
    }
  }
  return distinct;
}

void audit(const Caller& caller, std::string_view action, std::string_view topic, const Outcome<void>& outcome);

// Stands in for std::expected::and_then, which libstdc++ 12 lacks.
template <typename T, typename Next>
auto and_then(const Outcome<T>& outcome, Next next) -> decltype(next(*outcome)) {
  if (!outcome) return std::unexpected(outcome.error());
  return next(*outcome);
}

// Copies an outcome into a result that has `error_code` and `error_message`.
template <typename Item>
void set_outcome(Item& result, const Outcome<void>& outcome) {
  if (outcome) return;
  result.error_code = outcome.error().code;
  result.error_message = outcome.error().message;
}

// Adds a handler whose `serve(const Call<Request>&, const TopicSet&)` may block, and returns the response.
template <typename Request, typename Serve>
void add_blocking(Dispatcher& dispatcher, const Broker& broker, const Serve& serve) {
  add_with_topics<Request>(dispatcher, broker, [&broker, serve](Call<Request> call, const TopicSetPtr& topics) {
    if (!check_topic_count(call)) return;
    broker.run_blocking([&broker, serve, call = std::move(call), topics]() mutable {
      auto response = serve(call, *topics);
      // So that the client's next Produce request sees the change.
      broker.topics->refresh(
          [call = std::move(call), response = std::move(response)](const Result<TopicSetPtr>&) { call.respond(response); });
    });
  });
}

}  // namespace sluice::kafka_api
