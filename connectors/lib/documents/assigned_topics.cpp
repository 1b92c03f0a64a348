// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/documents/assigned_topics.hpp"

#include "connectors/lib/documents/worker_state.hpp"

namespace sluice::documents {

AssignedTopics::AssignedTopics(const Context& context) : workers_(share_among_workers<Workers>(std::string(context.connector_key()))) {}

AssignedTopics::~AssignedTopics() {
  const std::scoped_lock lock(workers_->mutex);
  workers_->partitions.erase(this);
}

void AssignedTopics::assign(std::span<const Assignment> parts) {
  const std::scoped_lock lock(workers_->mutex);
  for (const Assignment& part : parts) workers_->partitions[this].emplace(part.stream(), part.topic(), part.partition());
}

void AssignedTopics::revoke(std::span<const Assignment> parts) {
  const std::scoped_lock lock(workers_->mutex);
  for (const Assignment& part : parts)
    workers_->partitions[this].erase({std::string(part.stream()), std::string(part.topic()), part.partition()});
}

std::optional<std::string> AssignedTopics::find(const Filter& accepts) const {
  const std::scoped_lock lock(workers_->mutex);
  for (const auto& [worker, partitions] : workers_->partitions) {
    for (const auto& [stream, topic, partition] : partitions) {
      if (stream != "dlq" && accepts(stream, topic)) return topic;
    }
  }
  return std::nullopt;
}

std::optional<std::string> AssignedTopics::find_rival(const Batch::Location& own, std::string_view pattern,
                                                      const Filter& has_same_name) const {
  const bool has_stream = pattern.find("{stream}") != std::string_view::npos;
  return find([&](std::string_view stream, std::string_view topic) {
    return topic != own.topic && (!has_stream || stream == own.stream) && has_same_name(stream, topic);
  });
}

}  // namespace sluice::documents
