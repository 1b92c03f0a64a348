// SPDX-License-Identifier: Apache-2.0
// Kafka's topic configs. TopicOptions::kafka_configs stores those that a client set. Some also determine a topic option.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/metadata/topic.hpp"

namespace sluice::metadata {

// The values are those of the Kafka protocol.
enum class KafkaConfigType : std::uint8_t { kBoolean = 1, kString = 2, kInt = 3, kLong = 5, kDouble = 6, kList = 7 };

struct KafkaConfig {
  std::string_view name;
  KafkaConfigType type;
  std::string_view default_value;  // empty for a config that Kafka 4 has removed, and for an empty list
  std::string_view broker_name{};  // of the broker config that supplies the default
  std::int64_t minimum = std::numeric_limits<std::int64_t>::min();
  std::int64_t maximum = std::numeric_limits<std::int64_t>::max();
  std::string_view choices{};  // comma-separated; empty allows any value

  [[nodiscard]] bool is_removed() const { return default_value.empty() && type != KafkaConfigType::kList; }
};
// The topic configs of Kafka 4.1, and those that a migration from Kafka 3 can carry.
[[nodiscard]] std::span<const KafkaConfig> kafka_configs();
// Returns null for an unknown name.
[[nodiscard]] const KafkaConfig* find_kafka_config(std::string_view name);
// Splits a list at its commas and trims the items.
[[nodiscard]] std::vector<std::string> split_kafka_list(std::string_view list);

// The options of a topic that a Kafka client creates without configs.
[[nodiscard]] TopicOptions kafka_topic_options(std::uint32_t partitions);

// The value in force: the stored one, or else that of the corresponding option, or else the default.
[[nodiscard]] std::string kafka_config_value(const TopicOptions& options, const KafkaConfig& config);
// Validates the value, stores it in the form in which Kafka returns it, and sets the corresponding option.
// Errors: metadata.invalid_option.
[[nodiscard]] Result<void> set_kafka_config(TopicOptions& options, std::string_view name, std::string_view value);
// Removes the stored value, and takes the corresponding option from `defaults`. Ignores an unknown name, as Kafka does.
void reset_kafka_config(TopicOptions& options, std::string_view name, const TopicOptions& defaults);
// Checks the rules that involve several configs. Errors: metadata.invalid_option.
[[nodiscard]] Result<void> check_kafka_configs(const TopicOptions& options);
// Whether the option that corresponds to the config, if there is one, is equal in both.
[[nodiscard]] bool has_same_option(std::string_view name, const TopicOptions& left, const TopicOptions& right);

struct CopiedOptions {
  TopicOptions options;
  std::vector<std::string> skipped;  // one sentence for each config that was left out
};
// The options for a copy of a Kafka topic. Of the values that the topic inherits from its broker, only those are copied that decide which
// records are kept or accepted.
[[nodiscard]] CopiedOptions options_from_kafka(std::uint32_t partitions, const KafkaConfigs& set_on_topic,
                                               const KafkaConfigs& inherited = {});

// The configs that take effect without a corresponding option. An absent limit is off.
struct KafkaTimeLimits {
  std::optional<std::chrono::milliseconds> min_compaction_lag{};
  std::optional<std::chrono::milliseconds> max_compaction_lag{};
  std::optional<std::chrono::milliseconds> timestamp_before{};
  std::optional<std::chrono::milliseconds> timestamp_after{};

  friend bool operator==(const KafkaTimeLimits&, const KafkaTimeLimits&) = default;
};
[[nodiscard]] KafkaTimeLimits kafka_time_limits(const TopicOptions& options);
// The stored `segment.ms`, but at least one second.
[[nodiscard]] std::optional<std::chrono::milliseconds> kafka_segment_age(const TopicOptions& options);

// Returns the options as feature level 2 can store them, or nothing if that would drop a time limit that a client set.
[[nodiscard]] std::optional<TopicOptions> without_kafka_configs(TopicOptions options);

}  // namespace sluice::metadata
