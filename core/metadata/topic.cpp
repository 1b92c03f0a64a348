// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/topic.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/entry/limits.hpp"
#include "core/metadata/errc.hpp"
#include "core/metadata/kafka_configs.hpp"

namespace sluice::metadata {
namespace {

constexpr bool is_name_start(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}
constexpr bool is_name_char(char c) {
  return is_name_start(c) || c == '.' || c == '_' || c == '-';
}

// Names reach terminals and logs: what is not printable ASCII is shown as '?', and only the beginning of a long name.
std::string shown_name(std::string_view text) {
  std::string out(text.substr(0, kNamePartMax + 1));
  std::ranges::replace_if(out, [](char c) { return c < ' ' || c > '~'; }, '?');
  if (out.size() < text.size()) out += "…";
  return out;
}

Result<void> validate_name_part(std::string_view what, std::string_view part, std::size_t bytes_max = kNamePartMax) {
  if (part.empty()) return fail(Errc::kInvalidName, fmt::format("the {} name is empty", what));
  if (part.size() > bytes_max) {
    return fail(Errc::kInvalidName,
                fmt::format("the {} name '{}' has {} bytes, at most {} are allowed", what, shown_name(part), part.size(), bytes_max));
  }
  if (!is_name_start(part.front()) || !std::ranges::all_of(part, is_name_char)) {
    return fail(Errc::kInvalidName,
                fmt::format("the {} name '{}' must be letters, digits, '.', '_' and '-', and begin with a letter or digit", what,
                            shown_name(part)));
  }
  return {};
}

Result<void> validate_kafka_topic(std::string_view topic) {
  if (topic.empty() || topic.size() > kKafkaNameMax) return validate_name_part("topic", topic, kKafkaNameMax);
  if (topic != "." && topic != ".." && std::ranges::all_of(topic, is_name_char)) return {};
  return fail(Errc::kInvalidName,
              fmt::format("the topic name '{}' must be letters, digits, '.', '_' and '-', and not '.' or '..'", shown_name(topic)));
}

// Indexed by the enumerators.
constexpr std::array<std::string_view, 3> kCleanupNames{"delete", "compact", "compact,delete"};
constexpr std::array<std::string_view, 2> kTimestampTypeNames{"create_time", "log_append_time"};
constexpr std::array<std::string_view, 2> kPartitionerNames{"xxh3", "murmur2"};

template <typename Enum, std::size_t N>
Result<Enum> parse_choice(std::string_view option, const std::array<std::string_view, N>& names, std::string_view name) {
  const auto found = std::ranges::find(names, name);
  if (found != names.end()) return static_cast<Enum>(found - names.begin());
  return fail(Errc::kInvalidOption, fmt::format("unknown {} '{}': use '{}'", option, shown_name(name), fmt::join(names, "' or '")));
}

// Each config comes from the request if that changes it, and otherwise from `current`. It stays only if its option came from there too.
KafkaConfigs merge_kafka_configs(const TopicOptions& merged, const TopicOptions& current, const TopicOptions& base,
                                 const TopicOptions& wanted) {
  const auto value_in = [](const TopicOptions& options, const std::string& name) {
    const auto found = options.kafka_configs.find(name);
    return found == options.kafka_configs.end() ? std::nullopt : std::optional<std::string_view>(found->second);
  };
  KafkaConfigs out;
  for (const TopicOptions* source : {&current, &wanted}) {
    for (const auto& [name, value] : source->kafka_configs) {
      const TopicOptions* decisive = value_in(base, name) == value_in(wanted, name) ? &current : &wanted;
      if (source == decisive && has_same_option(name, merged, *source)) out.emplace(name, value);
    }
  }
  return out;
}

}  // namespace

PartitionOrigin Topic::origin_of(std::size_t partition) const {
  const auto later = std::ranges::upper_bound(added, partition, {}, [](const AddedPartitions& step) { return std::size_t{step.first}; });
  return later == added.begin() ? PartitionOrigin{incarnation, created_view} : std::prev(later)->origin;
}

Result<Cleanup> parse_cleanup(std::string_view name) {
  if (name == "delete,compact") return Cleanup::kCompactAndDelete;
  return parse_choice<Cleanup>("cleanup", kCleanupNames, name);
}

Result<TimestampType> parse_timestamp_type(std::string_view name) {
  return parse_choice<TimestampType>("timestamp_type", kTimestampTypeNames, name);
}

Result<Partitioner> parse_partitioner(std::string_view name) {
  return parse_choice<Partitioner>("partitioner", kPartitionerNames, name);
}

std::string_view to_string(Cleanup cleanup) {
  return kCleanupNames.at(std::to_underlying(cleanup));
}

std::string_view to_string(TimestampType type) {
  return kTimestampTypeNames.at(std::to_underlying(type));
}

std::string_view to_string(Partitioner partitioner) {
  return kPartitionerNames.at(std::to_underlying(partitioner));
}

TopicOptions merge_options(TopicOptions current, const TopicOptions& base, const TopicOptions& wanted) {
  const auto merge = [](auto& out, const auto& before, const auto& after, auto... fields) {
    ((out.*fields = after.*fields == before.*fields ? out.*fields : after.*fields), ...);
  };
  const TopicOptions former = current;
  merge(current, base, wanted, &TopicOptions::partitions, &TopicOptions::enforce_fsync, &TopicOptions::flush_interval,
        &TopicOptions::segment_bytes, &TopicOptions::index_sync, &TopicOptions::compression, &TopicOptions::cleanup,
        &TopicOptions::tombstone_age, &TopicOptions::timestamp_type, &TopicOptions::partitioner, &TopicOptions::batch_bytes_max,
        &TopicOptions::uses_record_time);
  merge(current.retention, base.retention, wanted.retention, &RetentionOptions::bytes, &RetentionOptions::wait_for_consumers,
        &RetentionOptions::hard_bytes, &RetentionOptions::age);
  current.kafka_configs = merge_kafka_configs(current, former, base, wanted);
  return current;
}

Result<void> check_changeable(const TopicOptions& current, const TopicOptions& wanted) {
  std::vector<std::string_view> fixed;
  if (wanted.partitions != current.partitions) fixed.emplace_back("partitions (use `sluice topic add-partitions`)");
  if (wanted.enforce_fsync != current.enforce_fsync) fixed.emplace_back("enforce_fsync");
  if (wanted.index_sync != current.index_sync) fixed.emplace_back("index_sync");
  if (fixed.empty()) return {};
  return fail(Errc::kInvalidOption, fmt::format("cannot change {} of an existing topic", fmt::join(fixed, ", ")));
}

bool is_extended(const TopicName& name) {
  return name.stream == kInternalStream || (name.stream == kKafkaStream && !validate_name_part("topic", name.topic));
}

std::string_view first_extended_option(const TopicOptions& options) {
  const TopicOptions defaults;
  if (options.cleanup != defaults.cleanup) return "cleanup";
  if (options.tombstone_age != defaults.tombstone_age) return "tombstone_age";
  if (options.timestamp_type != defaults.timestamp_type) return "timestamp_type";
  if (options.partitioner != defaults.partitioner) return "partitioner";
  return options.batch_bytes_max ? "batch_bytes_max" : "";
}

Result<void> check_not_internal(const TopicName& name) {
  if (name.stream != kInternalStream) return {};
  return fail(Errc::kInvalidName, fmt::format("the stream '{}' is reserved for internal topics", kInternalStream));
}

std::string to_string(const TopicName& name) {
  return name.stream + "/" + name.topic;
}

Result<TopicName> parse_topic_name(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) {
    return fail(Errc::kInvalidName, fmt::format("'{}' is not a topic name: write stream/topic", shown_name(text)));
  }
  TopicName name{std::string(text.substr(0, slash)), std::string(text.substr(slash + 1))};
  SLUICE_CHECK(check_not_internal(name));
  SLUICE_CHECK(validate(name));
  return name;
}

Result<void> validate(const TopicName& name) {
  if (name.stream == kKafkaStream) return validate_kafka_topic(name.topic);
  if (name.stream != kInternalStream) SLUICE_CHECK(validate_name_part("stream", name.stream));
  return validate_name_part("topic", name.topic);
}

Result<void> validate(const TopicOptions& options) {
  if (options.partitions < 1 || options.partitions > kPartitionsMax) {
    return fail(Errc::kInvalidOption,
                fmt::format("partitions = {} is out of range, 1 to {} are allowed", options.partitions, kPartitionsMax));
  }
  if (options.flush_interval < kFlushIntervalMin || options.flush_interval > kFlushIntervalMax) {
    return fail(Errc::kInvalidOption, fmt::format("flush_interval = {} ms is out of range, {} ms to {} ms are allowed",
                                                  options.flush_interval.count(), kFlushIntervalMin.count(), kFlushIntervalMax.count()));
  }
  if (options.segment_bytes < kSegmentBytesMin || options.segment_bytes > kSegmentBytesMax) {
    return fail(Errc::kInvalidOption, fmt::format("segment_bytes = {} is out of range, {} to {} are allowed", options.segment_bytes,
                                                  kSegmentBytesMin, kSegmentBytesMax));
  }
  if (options.tombstone_age.count() < 0 || options.tombstone_age > kTombstoneAgeMax) {
    return fail(Errc::kInvalidOption, fmt::format("tombstone_age = {} ms is out of range, 0 ms to {} ms are allowed",
                                                  options.tombstone_age.count(), kTombstoneAgeMax.count()));
  }
  if (options.batch_bytes_max && (*options.batch_bytes_max == 0 || *options.batch_bytes_max > entry::kEntryBytesMax)) {
    return fail(Errc::kInvalidOption,
                fmt::format("batch_bytes_max = {} is out of range, 1 to {} are allowed", *options.batch_bytes_max, entry::kEntryBytesMax));
  }
  std::size_t config_bytes = 0;
  for (const auto& [name, value] : options.kafka_configs) config_bytes += name.size() + value.size();
  if (config_bytes > kKafkaConfigsBytesMax) {
    return fail(Errc::kInvalidOption,
                fmt::format("the topic configs have {} bytes, at most {} are allowed", config_bytes, kKafkaConfigsBytesMax));
  }
  return validate(options.retention);
}

Result<entry::Codec> parse_compression(std::string_view name) {
  for (const entry::Codec codec : {entry::Codec::kLz4, entry::Codec::kZstd, entry::Codec::kNone}) {
    if (name == entry::to_string(codec)) return codec;
  }
  return fail(Errc::kInvalidOption, fmt::format("unknown compression '{}': use lz4, zstd or none", shown_name(name)));
}

Result<void> validate(const RetentionOptions& retention) {
  if (retention.bytes == 0U || retention.hard_bytes == 0U) {
    return fail(Errc::kInvalidOption, "a retention of 0 bytes keeps nothing: leave it out for no such limit");
  }
  if (retention.bytes && retention.hard_bytes && *retention.hard_bytes < *retention.bytes) {
    return fail(Errc::kInvalidOption,
                fmt::format("hard_bytes = {} is below the retention bytes = {}", *retention.hard_bytes, *retention.bytes));
  }
  if (retention.age && (*retention.age < kRetentionAgeMin || *retention.age > kRetentionAgeMax)) {
    return fail(Errc::kInvalidOption, fmt::format("a retention age of {} ms is out of range, {} ms to {} ms are allowed",
                                                  retention.age->count(), kRetentionAgeMin.count(), kRetentionAgeMax.count()));
  }
  return {};
}

Result<void> validate_connector_key(std::string_view key) {
  const auto is_lower = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_key_char = [&](char c) { return is_lower(c) || (c >= '0' && c <= '9') || c == '_'; };
  if (key.empty() || key.size() > kConnectorKeyMax || !is_lower(key.front()) || !std::ranges::all_of(key, is_key_char)) {
    return fail(Errc::kInvalidName, fmt::format("'{}' is not a connector key: 1 to {} lower-case letters, digits and '_', first a letter",
                                                shown_name(key), kConnectorKeyMax));
  }
  return {};
}

}  // namespace sluice::metadata
