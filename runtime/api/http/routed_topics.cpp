// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/routed_topics.hpp"

#include <algorithm>

namespace sluice::http {
namespace {

constexpr std::chrono::seconds kRoutedTopicsLifetime{5};

RoutedTopics::Topics search_routed(const store::Store& store, const RoutedTopics::Sources& sources,
                                   const std::vector<client::TopicInfo>& topics) {
  std::set<client::TopicName> declared;
  std::map<std::string, std::set<std::string>> by_stream;
  for (const auto& [key, streams] : sources) {
    for (const config::StreamConfig& stream : streams) {
      declared.insert(stream.name);
      by_stream[stream.name.stream].insert(key);
    }
  }
  RoutedTopics::Topics found;
  for (const client::TopicInfo& topic : topics) {
    if (declared.contains(topic.name)) continue;
    for (const std::string& key : by_stream[topic.name.stream]) {
      const auto has_state = [&](const client::PartitionInfo& partition) {
        if (partition.refused || partition.next_offset == Offset(0)) return false;
        const auto states = store.states.sources(partition.ref, key);
        return states && !states->empty();
      };
      if (std::ranges::any_of(topic.partitions, has_state)) found[key].insert(topic.name);
    }
  }
  return found;
}

}  // namespace

RoutedTopics::Topics RoutedTopics::find(const store::Store& store, const Sources& sources, Clock::Monotonic now) {
  std::unique_lock lock(mutex_);
  if (sources.empty() || (refreshed_at_ && now - *refreshed_at_ < kRoutedTopicsLifetime)) return topics_;
  refreshed_at_ = now;
  lock.unlock();
  const auto topics = store.topics.list_topics();
  if (!topics) return cached();
  Topics found = search_routed(store, sources, *topics);
  lock.lock();
  topics_ = found;
  return found;
}

RoutedTopics::Topics RoutedTopics::cached() {
  const std::lock_guard lock(mutex_);
  return topics_;
}

}  // namespace sluice::http
