// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/topic_set.hpp"

#include <fnmatch.h>

#include <algorithm>

#include "runtime/config/kafka_topics.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::pipeline {
namespace {

std::vector<client::TopicName> named_topics(const config::ConnectorConfig& config) {
  std::vector<client::TopicName> names;
  for (const config::StreamConfig& stream : config.streams) {
    if (!is_pattern(stream)) names.push_back(stream.name);
  }
  return names;
}

bool names_topic(const config::ConnectorConfig& config, const client::TopicName& name) {
  return std::ranges::find(config.streams, name, &config::StreamConfig::name) != config.streams.end();
}

bool topic_matches(const client::TopicName& pattern, const client::TopicName& topic) {
  if (pattern.stream == config::kRegexStream) return config::matches_kafka_regex(pattern.topic, topic);
  // Kafka tools keep their own state in topics such as `_schemas`.
  if (topic.topic.starts_with('_') && !pattern.topic.starts_with('_')) return false;
  return pattern.stream == topic.stream && ::fnmatch(pattern.topic.c_str(), topic.topic.c_str(), 0) == 0;
}

}  // namespace

bool is_read_by_pattern(const config::ConnectorConfig& config, const client::TopicName& topic) {
  const auto matches = [&](const config::StreamConfig& stream) {
    return stream.name.stream != kDeadLetterStream && topic_matches(stream.name, topic);
  };
  return !names_topic(config, topic) && std::ranges::any_of(config.streams, matches);
}

bool KnownSink::reads(const client::TopicName& topic) const {
  return std::ranges::any_of(streams, [&](const client::TopicName& pattern) { return topic_matches(pattern, topic); });
}

KnownSink to_known_sink(const config::ConnectorConfig& sink) {
  KnownSink known{.key = sink.key, .enabled = sink.enabled};
  for (const config::StreamConfig& stream : sink.streams) known.streams.push_back(stream.name);
  return known;
}

Result<client::TopicInfo> find_or_create_topic(store::TopicAdmin& topics, const client::TopicName& name,
                                               const client::TopicOptions& options) {
  // A catalog that cannot be written must not stop connectors whose topics exist.
  auto existing = topics.describe_topic(name);
  if (existing || !existing.error().is(client::Errc::kTopicNotFound)) return existing;
  auto made = topics.create_topic(name, options);
  if (made || !made.error().is(client::Errc::kTopicExists)) return made;
  return topics.describe_topic(name);
}

config::TopicOwner owner_of(const store::TopicAdmin& topics) {
  return topics.has_retention_holds() ? config::TopicOwner::kEmbeddedLog : config::TopicOwner::kKafka;
}

std::vector<std::string> drifted_topics(store::TopicAdmin& topics, const config::ConnectorConfig& config,
                                        const std::vector<config::StreamConfig>& previous) {
  std::vector<std::string> warnings;
  for (const config::StreamConfig& stream : config.streams) {
    const auto found = std::ranges::find(previous, stream.name, &config::StreamConfig::name);
    const config::StreamConfig* const before = found == previous.end() ? nullptr : &*found;
    if (is_pattern(stream) || (stream.written_options.empty() && (before == nullptr || before->written_options.empty()))) continue;
    const auto topic = topics.describe_topic(stream.name);
    if (topic) {
      if (auto drift = config::topic_drift(stream, topic->options, owner_of(topics), before)) warnings.push_back(*std::move(drift));
    } else if (!topic.error().is(client::Errc::kTopicNotFound)) {
      warnings.push_back("cannot compare the topic options with those of the existing topics: " + topic.error().message());
      break;
    }
  }
  return warnings;
}

bool is_pattern(const config::StreamConfig& stream) {
  return stream.name.stream == config::kRegexStream || stream.name.topic.find_first_of("*?") != std::string::npos;
}

Result<std::vector<client::TopicName>> sink_topics(store::TopicAdmin& topics, const config::ConnectorConfig& config) {
  std::vector<client::TopicName> names = named_topics(config);
  if (std::ranges::none_of(config.streams, is_pattern)) return names;
  SLUICE_TRY(const auto existing, topics.topic_incarnations());
  for (const auto& [name, incarnation] : existing) {
    if (is_read_by_pattern(config, name)) names.push_back(name);
  }
  return names;
}

Result<bool> is_source_topic(const store::Store& store, const config::ConnectorConfig& config, const client::TopicInfo& topic) {
  if (names_topic(config, topic.name)) return true;
  // The copy of a Kafka topic with a dot in its name is in another stream.
  const auto reaches = [&](const config::StreamConfig& stream) {
    return stream.name.stream == topic.name.stream ||
           (stream.name.stream == metadata::kKafkaStream && topic.name.stream != kDeadLetterStream);
  };
  if (std::ranges::none_of(config.streams, reaches)) return false;
  for (const client::PartitionInfo& partition : topic.partitions) {
    if (partition.refused) continue;
    SLUICE_TRY(const auto sources, store.states.sources(partition.ref, config.key));
    if (!sources.empty()) return true;
  }
  return false;
}

Result<std::vector<client::TopicName>> source_topics(const store::Store& store, const config::ConnectorConfig& config) {
  std::vector<client::TopicName> names = named_topics(config);
  SLUICE_TRY(const auto topics, store.topics.list_topics());
  for (const client::TopicInfo& topic : topics) {
    SLUICE_TRY(const bool is_written, is_source_topic(store, config, topic));
    if (is_written && !names_topic(config, topic.name)) names.push_back(topic.name);
  }
  return names;
}

}  // namespace sluice::pipeline
