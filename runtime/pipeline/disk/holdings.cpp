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
    SLUICE_TRY(const config::ConnectorConfig* const source, writer_of(user, topic));
    if (source == nullptr) continue;
    add_sinks_of(topic.name);
    const std::uint64_t bytes = stored_bytes_of(topic);
    const History history = history_of(topic, source->streams, user.is_job);
    const auto has_delivered = [&](const client::PartitionInfo& partition) { return delivered_end(topic.name, partition).has_value(); };
    if (history == History::kLimited && std::ranges::any_of(topic.partitions, has_delivered)) holding.histories.push_back(&topic);
    const std::uint64_t freed = history == History::kDisposable ? free_delivered(topic, 1) : 0;
    holding.freed_bytes += freed;
    add(topic, bytes - std::min(bytes, freed), {});
  }
  for (const std::string& key : connectors) {
    const auto letters = std::ranges::find(topics_, dead_letter_topic(key), &client::TopicInfo::name);
    if (letters != topics_.end()) add(*letters, stored_bytes_of(*letters), key);
  }
  return holding;
}

std::uint64_t Holdings::shorten(const Holding& holding, std::uint64_t bytes) {
  std::uint64_t stored = 0;
  for (const client::TopicInfo* topic : holding.histories) stored += stored_bytes_of(*topic);
  std::uint64_t freed = 0;
  for (const client::TopicInfo* topic : holding.histories) {
    if (freed < bytes) freed += free_delivered(*topic, std::min(1.0, static_cast<double>(bytes) / static_cast<double>(stored)));
  }
  return freed;
}

Result<const config::ConnectorConfig*> Holdings::writer_of(const DiskUser& user, const client::TopicInfo& topic) const {
  // A job's stream is its own. A small routed topic still leads to the dead letters of its sinks.
  const bool is_small = stored_bytes_of(topic) < kCountedTopicBytesMin;
  for (const config::ConnectorConfig& source : user.sources) {
    const auto shares_stream = [&](const config::StreamConfig& stream) { return stream.name.stream == topic.name.stream; };
    if (is_small && user.is_job && std::ranges::any_of(source.streams, shares_stream)) return &source;
    SLUICE_TRY(const bool is_written, is_source_topic(store_, source, topic));
    if (is_written) return &source;
  }
  return nullptr;
}

std::optional<Offset> Holdings::delivered_end(const client::TopicName& topic, const client::PartitionInfo& partition) {
  if (partition.refused || partition.size_bytes < kCountedTopicBytesMin) return std::nullopt;
  const auto slowest = slowest_sink(topic, partition);
  if (!slowest || slowest->committed_next <= partition.first_offset) return std::nullopt;
  if (!groups_) groups_ = read_groups_ ? read_groups_() : GroupNeeds();
  if (!*groups_) return std::nullopt;
  const GroupNeeds& groups = **groups_;
  const auto group = groups.find({client::to_string(topic), partition.index.value()});
  const Offset end = group == groups.end() ? slowest->committed_next : std::min(slowest->committed_next, group->second);
  return end > partition.first_offset ? std::optional(end) : std::nullopt;
}

std::uint64_t Holdings::free_delivered(const client::TopicInfo& topic, double share) {
  std::uint64_t total = 0;
  for (const client::PartitionInfo& partition : topic.partitions) {
    const auto end = delivered_end(topic.name, partition);
    if (!end) continue;
    const std::uint64_t delivered = *end - partition.first_offset;
    for (auto records = static_cast<std::uint64_t>(share * static_cast<double>(delivered)) + 1;; records *= 2) {
      // After a failure the records still count as held, and the next look tries again.
      const auto freed = store_.topics.free_delivered(partition.ref, partition.first_offset + std::min(records, delivered));
      total += freed.value_or(0);
      if (!freed || *freed > 0 || records >= delivered) break;
    }
  }
  return total;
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
