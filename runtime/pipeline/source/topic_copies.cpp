// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/topic_copies.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "core/metadata/errc.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/pipeline/copy_marks.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::pipeline {
namespace {

metadata::KafkaConfigs parse_config_lines(std::string_view text) {
  metadata::KafkaConfigs configs;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part.begin(), part.end());
    if (const std::size_t equals = line.find('='); equals != std::string_view::npos) {
      configs.emplace(line.substr(0, equals), line.substr(equals + 1));
    }
  }
  return configs;
}

// The options that the [[streams]] entry sets take precedence. Its retention settings count as one.
client::TopicOptions with_written_options(const client::TopicOptions& copied, const config::StreamConfig& stream) {
  using Options = client::TopicOptions;
  Options wanted = copied;
  const auto keep = [&](std::string_view key, auto member) {
    const bool is_written = std::ranges::any_of(stream.written_options, [&](const auto& entry) { return entry.first.starts_with(key); });
    if (is_written) wanted.*member = stream.topic.*member;
  };
  keep("retention.", &Options::retention);
  keep("retention.", &Options::uses_record_time);
  keep("cleanup", &Options::cleanup);
  keep("tombstone_age", &Options::tombstone_age);
  keep("partitioner", &Options::partitioner);
  keep("batch_bytes_max", &Options::batch_bytes_max);
  keep("compression", &Options::compression);
  keep("enforce_fsync", &Options::enforce_fsync);
  keep("flush_interval", &Options::flush_interval);
  keep("index_sync", &Options::index_sync);
  keep("segment_bytes", &Options::segment_bytes);
  wanted.timestamp_type = stream.topic.timestamp_type;  // LogAppendTime would show the time of the copy, not the original's
  return metadata::merge_options(copied, copied, wanted);
}

client::TopicOptions with_partition_count(client::TopicOptions options, std::uint32_t partitions) {
  options.partitions = partitions;
  return options;
}

bool has_had_records(const client::TopicInfo& topic) {
  return std::ranges::any_of(
      topic.partitions, [](const client::PartitionInfo& partition) { return partition.refused || partition.next_offset != Offset(0); });
}

bool is_copy_of(const client::TopicOptions& options, std::string_view source) {
  const auto mark = options.kafka_configs.find(kCopySourceMark);
  return mark != options.kafka_configs.end() && mark->second == source;
}

client::TopicOptions with_copy_marks(client::TopicOptions options, const std::string& source, std::uint32_t partitions) {
  options.kafka_configs.emplace(kCopySourceMark, source);
  options.kafka_configs.insert_or_assign(kCopyPartitionsMark, std::to_string(partitions));
  return options;
}

client::TopicOptions without_copy_marks(client::TopicOptions options) {
  options.kafka_configs.erase(kCopySourceMark);
  options.kafka_configs.erase(kCopyPartitionsMark);
  return options;
}

}  // namespace

bool TopicCopies::serves(const WorkerContext& context) {
  const auto& streams = context.config->streams;
  return !streams.empty() && streams.front().name.stream == metadata::kKafkaStream &&
         owner_of(context.store->topics) == config::TopicOwner::kEmbeddedLog && context.store->writer.accepts_state_patches();
}

plugin::TopicCopyResponse TopicCopies::prepare(const plugin::TopicCopyRequest& request) {
  auto response = copy(request);
  if (!response) {
    // Another connector or a client may have created the topic meanwhile.
    const bool retry = response.error().is(client::Errc::kTopicExists) || !stops_connector(to_outcome(response.error()));
    return {.retry = retry, .text = response.error().to_string()};
  }
  if (!context_.serves_kafka) response->text.clear();  // the differences concern only Kafka clients
  return *std::move(response);
}

std::optional<client::TopicName> TopicCopies::find(std::string_view routed) const {
  const std::lock_guard lock(mutex_);
  const auto found = copies_.find(routed);
  return found == copies_.end() ? std::nullopt : std::optional(found->second);
}

void TopicCopies::opened(const client::TopicInfo& topic) {
  const std::lock_guard lock(mutex_);
  open_partitions_.insert_or_assign(topic.name, narrow<std::uint32_t>(topic.partitions.size()));
}

Result<plugin::TopicCopyResponse> TopicCopies::copy(const plugin::TopicCopyRequest& request) {
  const config::StreamConfig& stream = context_.config->streams.front();
  const client::TopicName plain{stream.name.stream, request.topic};
  SLUICE_CHECK(metadata::validate(plain));
  SLUICE_TRY(Place place, choose_place(request.kafka_name, plain));

  const std::uint32_t allowed = std::min(request.partitions, metadata::kPartitionsMax);
  client::TopicOptions wanted = with_partition_count(stream.topic, allowed);
  const bool has_configs = !request.configs.empty() || !request.inherited_configs.empty();
  if (has_configs) {
    const auto copied =
        metadata::options_from_kafka(allowed, parse_config_lines(request.configs), parse_config_lines(request.inherited_configs));
    for (const std::string& skipped : copied.skipped) {
      logging::Logger().info("the copy of Kafka topic {}: {}", clean_text(request.kafka_name, metadata::kKafkaNameMax), skipped);
    }
    wanted = with_written_options(copied.options, stream);
  }
  SLUICE_TRY(const client::TopicInfo topic, create_or_update(place.name, wanted));

  // The registration marks the topic as this source's, so that later sessions choose it again.
  SLUICE_TRY(const bool is_registered, is_own(topic));
  if (!is_registered) {
    SLUICE_CHECK(context_.store->states.begin_source(topic.partitions.front().ref, {context_.config->key, context_.placement}));
  }

  const std::string name = client::to_string(topic.name);
  const std::uint32_t partitions = std::min(narrow<std::uint32_t>(topic.partitions.size()), request.partitions);
  if (partitions < request.partitions) {
    const bool is_own_copy = is_copy_of(topic.options, context_.config->key);
    place.difference = fmt::format("{} keeps its {} partition(s) for the original's {}, because {}", name, partitions, request.partitions,
                                   is_own_copy ? "Sluice allows no more" : "it has another writer");
  } else if (place.difference.empty() && !has_configs) {
    place.difference = fmt::format("the source may not read the original's configs, so {} lacks them; grant DescribeConfigs", name);
  } else if (place.difference.empty() && topic.options.cleanup != wanted.cleanup) {
    place.difference = fmt::format("{0} has the cleanup policy {1}, not {2}; run `sluice topic configure {0}`", name,
                                   to_string(topic.options.cleanup), to_string(wanted.cleanup));
  }
  const std::lock_guard lock(mutex_);
  copies_.insert_or_assign(request.topic, topic.name);
  const auto open = open_partitions_.find(topic.name);
  const std::uint32_t usable = open == open_partitions_.end() ? partitions : std::min(partitions, open->second);
  return plugin::TopicCopyResponse{.partitions = usable, .retry = usable < partitions, .text = std::move(place.difference)};
}

Result<TopicCopies::Place> TopicCopies::choose_place(const std::string& kafka_name, const client::TopicName& plain) const {
  const auto visible = store::kafka::from_kafka_name(kafka_name, "");
  std::string obstacle = "Sluice does not allow the original's name";
  if (visible) {
    SLUICE_TRY(obstacle, find_obstacle(*visible, plain));
    if (obstacle.empty()) return Place{*visible};
  }
  return Place{plain,
               fmt::format("Kafka clients do not find {} under the original's name, because {}", client::to_string(plain), obstacle)};
}

Result<std::string> TopicCopies::find_obstacle(const client::TopicName& visible, const client::TopicName& plain) const {
  if (visible == plain) return std::string();
  if (visible.stream == kDeadLetterStream) return fmt::format("the stream `{}` is reserved for dead letters", visible.stream);
  SLUICE_TRY(const auto existing, find_topic(visible));
  if (existing) {
    SLUICE_TRY(const bool is_registered, is_own(*existing));
    if (is_registered) return std::string();
    const client::PartitionInfo& first = existing->partitions.front();
    SLUICE_TRY(const client::SourceLoad load, context_.store->states.source_load(first.ref));
    const bool is_foreign = has_had_records(*existing) || load.sources > first.holds.size();  // a hold counts as a source
    if (is_foreign) return fmt::format("{} has another writer", client::to_string(visible));
  }
  for (const KnownSink& sink : context_.known_sinks ? context_.known_sinks() : std::vector<KnownSink>()) {
    if (sink.reads(plain) && !sink.reads(visible))
      return fmt::format("sink '{}' reads it and does not read {}", sink.key, client::to_string(visible));
  }
  SLUICE_TRY(const auto earlier, find_topic(plain));
  return earlier ? fmt::format("it existed before {} could be created", client::to_string(visible)) : std::string();
}

Result<client::TopicInfo> TopicCopies::create_or_update(const client::TopicName& name, const client::TopicOptions& wanted) const {
  store::TopicAdmin& topics = context_.store->topics;
  const std::string& key = context_.config->key;
  SLUICE_TRY(auto existing, find_topic(name));
  if (!existing) return topics.create_topic(name, with_copy_marks(wanted, key, wanted.partitions));
  const client::TopicOptions current = existing->options;
  const bool is_unused = !has_had_records(*existing);
  if (!is_unused && !is_copy_of(current, key)) return *std::move(existing);

  client::TopicOptions changed = current;
  // A [[streams]] entry of this source or of a sink creates its topic before the source can describe it.
  if (is_unused && without_copy_marks(current) == with_partition_count(context_.config->streams.front().topic, current.partitions)) {
    changed = with_partition_count(wanted, current.partitions);
    changed.enforce_fsync = current.enforce_fsync;
    changed.index_sync = current.index_sync;
    changed = metadata::merge_options(wanted, wanted, changed);
  }
  if (is_unused) changed = with_copy_marks(std::move(changed), key, std::max(current.partitions, wanted.partitions));
  // The catalog lets a compacted topic have added partitions only if its cleanup policy is stored as a Kafka config.
  const bool grows = current.partitions < wanted.partitions;
  if (changed.cleanup != client::Cleanup::kDelete && (grows || existing->partitions.back().is_added))
    changed.kafka_configs.emplace("cleanup.policy", to_string(changed.cleanup));
  if (changed != current) {
    SLUICE_TRY(existing, topics.configure_topic(name, changed, current));
  }
  if (!grows) return *std::move(existing);
  auto grown = topics.add_partitions(name, wanted.partitions);
  // Someone else may have added the partitions meanwhile.
  const bool is_refused = !grown && (grown.error().is(metadata::Errc::kInvalidOption) || grown.error().is(metadata::Errc::kLimit));
  if (is_refused) return topics.describe_topic(name);
  return grown;
}

Result<std::optional<client::TopicInfo>> TopicCopies::find_topic(const client::TopicName& name) const {
  auto topic = context_.store->topics.describe_topic(name);
  if (topic) return std::optional(*std::move(topic));
  if (topic.error().is(client::Errc::kTopicNotFound)) return std::nullopt;
  return fail(std::move(topic).error());
}

Result<bool> TopicCopies::is_own(const client::TopicInfo& topic) const {
  SLUICE_TRY(const auto sources, context_.store->states.sources(topic.partitions.front().ref, context_.config->key));
  return !sources.empty();
}

}  // namespace sluice::pipeline
