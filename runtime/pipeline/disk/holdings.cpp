// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/disk/holdings.hpp"

#include <algorithm>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/disk/budget_rules.hpp"

namespace sluice::pipeline {
namespace {

// Smaller topics are not worth a request to each of their partitions.
constexpr std::uint64_t kCountedTopicBytesMin = 64U << 10;

std::uint64_t stored_bytes_of(const client::TopicInfo& topic) {
  std::uint64_t bytes = 0;
  for (const client::PartitionInfo& partition : topic.partitions) bytes += partition.size_bytes;
  return bytes;
}

}  // namespace

Result<Holding> Holdings::free_and_measure(const DiskUser& user) {
  Holding holding;
  std::uint64_t largest = 0;
  const auto add = [&](const client::TopicInfo& topic, std::uint64_t bytes, const std::string& dead_letters_of) {
    holding.bytes += bytes;
    if (bytes <= largest) return;
    largest = bytes;
    holding.largest = topic.name;
    holding.lagging_sink = lagging_sink(topic);
    holding.dead_letters_of = dead_letters_of;
  };
  std::set<std::string> connectors;
  for (const config::ConnectorConfig& source : user.sources) connectors.insert(source.key);
  const auto add_sinks_of = [&](const client::TopicName& topic) {
    for (const KnownSink& sink : sinks_) {
      if (sink.reads(topic)) connectors.insert(sink.key);
    }
  };
  for (const client::TopicInfo& topic : topics_) {
    SLUICE_TRY(const bool is_own, writes(user, topic));
    if (!is_own) continue;
    add_sinks_of(topic.name);
    const std::uint64_t bytes = stored_bytes_of(topic);
    const std::uint64_t freed = may_free_early(topic, user.is_job) ? free_delivered(topic) : 0;
    holding.freed_bytes += freed;
    add(topic, bytes - std::min(bytes, freed), {});
  }
  for (const std::string& key : connectors) {
    const auto letters = std::ranges::find(topics_, dead_letter_topic(key), &client::TopicInfo::name);
    if (letters != topics_.end()) add(*letters, stored_bytes_of(*letters), key);
  }
  return holding;
}

Result<bool> Holdings::writes(const DiskUser& user, const client::TopicInfo& topic) const {
  // A job's stream is its own. A small routed topic still leads to the dead letters of its sinks.
  const bool is_small = stored_bytes_of(topic) < kCountedTopicBytesMin;
  for (const config::ConnectorConfig& source : user.sources) {
    const auto shares_stream = [&](const config::StreamConfig& stream) { return stream.name.stream == topic.name.stream; };
    if (is_small && user.is_job && std::ranges::any_of(source.streams, shares_stream)) return true;
    SLUICE_TRY(const bool is_written, is_source_topic(store_, source, topic));
    if (is_written) return true;
  }
  return false;
}

std::uint64_t Holdings::free_delivered(const client::TopicInfo& topic) {
  std::uint64_t freed = 0;
  for (const client::PartitionInfo& partition : topic.partitions) {
    if (partition.refused || partition.size_bytes < kCountedTopicBytesMin) continue;
    const auto slowest = slowest_sink(topic.name, partition);
    if (!slowest || slowest->committed_next <= partition.first_offset) continue;
    if (!groups_) groups_ = read_groups_ ? read_groups_() : GroupNeeds();
    if (!*groups_) break;
    const GroupNeeds& groups = **groups_;
    const auto group = groups.find({client::to_string(topic.name), partition.index.value()});
    const Offset limit = group == groups.end() ? slowest->committed_next : std::min(slowest->committed_next, group->second);
    // After a failure the records still count as held, and the next look tries again.
    freed += store_.topics.free_delivered(partition.ref, limit).value_or(0);
  }
  return freed;
}

std::optional<client::PartitionInfo::Consumer> Holdings::slowest_sink(const client::TopicName& topic,
                                                                      const client::PartitionInfo& partition) const {
  using Consumer = client::PartitionInfo::Consumer;
  std::optional<Consumer> slowest;
  for (const KnownSink& sink : sinks_) {
    if (!sink.reads(topic)) continue;
    const auto found = std::ranges::find(partition.consumers, sink.key, &Consumer::group);
    // A disabled sink without an offset has never run, or was purged.
    if (found == partition.consumers.end() && !sink.enabled) continue;
    const Offset next = found == partition.consumers.end() ? partition.first_offset : found->committed_next;
    if (!slowest || next < slowest->committed_next) slowest = Consumer{sink.key, next};
  }
  if (!slowest) return std::nullopt;
  // A removed sink keeps its offset, and its records, until it is purged.
  for (const Consumer& consumer : partition.consumers) {
    if (consumer.committed_next < slowest->committed_next) slowest = consumer;
  }
  return slowest;
}

std::string Holdings::lagging_sink(const client::TopicInfo& topic) const {
  std::string sink;
  std::uint64_t most = 0;
  for (const client::PartitionInfo& partition : topic.partitions) {
    auto slowest = slowest_sink(topic.name, partition);
    const auto disabled = std::ranges::find_if(sinks_, [&](const KnownSink& known) { return known.reads(topic.name); });
    if (!slowest && disabled != sinks_.end()) slowest = {disabled->key, partition.first_offset};
    const std::uint64_t lag = slowest ? partition.records_between(slowest->committed_next, partition.next_offset) : 0;
    if (lag <= most) continue;
    most = lag;
    sink = slowest->group;
  }
  return sink;
}

}  // namespace sluice::pipeline
