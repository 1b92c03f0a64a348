// SPDX-License-Identifier: Apache-2.0
// A copy omits message.timestamp.type, so that clients see the original timestamps. A topic option of the connector, other than
// `partitions`, overrides the copied config. Any `retention` option replaces all of the copied retention, and makes records age from their
// arrival.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

// Serves sluice.topic-copy/1 to one session of a source. Thread-safe.
//
// A copy has the name under which Kafka clients find it, even if that is in another stream, as `shop/orders` is. It stays in the stream
// `kafka` if the other name belongs to someone else, or if a sink would miss its records there.
class TopicCopies {
 public:
  // False below feature level 3: after a failover, a node of an older release would route the records to other topics.
  [[nodiscard]] static bool serves(const WorkerContext& context);
  explicit TopicCopies(WorkerContext context) : context_(std::move(context)) {}

  [[nodiscard]] plugin::TopicCopyResponse prepare(const plugin::TopicCopyRequest& request);
  // Returns the copy that was prepared for a routed name.
  [[nodiscard]] std::optional<client::TopicName> find(std::string_view routed) const;
  // The session writes to these partitions of the topic, and to no others until it restarts.
  void opened(const client::TopicInfo& topic);

 private:
  struct Place {
    client::TopicName name;
    std::string difference{};
  };

  [[nodiscard]] Result<plugin::TopicCopyResponse> copy(const plugin::TopicCopyRequest& request);
  [[nodiscard]] Result<Place> choose_place(const std::string& kafka_name, const client::TopicName& plain) const;
  // Returns why the copy must be `plain` instead of `visible`, or an empty text.
  [[nodiscard]] Result<std::string> find_obstacle(const client::TopicName& visible, const client::TopicName& plain) const;
  [[nodiscard]] Result<client::TopicInfo> create_or_update(const client::TopicName& name, const client::TopicOptions& wanted) const;
  [[nodiscard]] Result<std::optional<client::TopicInfo>> find_topic(const client::TopicName& name) const;
  // Whether the source has registered in the topic.
  [[nodiscard]] Result<bool> is_own(const client::TopicInfo& topic) const;

  const WorkerContext context_;
  mutable std::mutex mutex_;
  std::map<std::string, client::TopicName, std::less<>> copies_;  // by routed name
  std::map<client::TopicName, std::uint32_t> open_partitions_;
};

}  // namespace sluice::pipeline
