// SPDX-License-Identifier: Apache-2.0
// Names and options of topics: what a create command carries and the catalog keeps.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/codec.hpp"

namespace sluice::metadata {

// A topic belongs to a stream. Both parts: [a-zA-Z0-9][a-zA-Z0-9._-]{0,127}. Written "stream/topic".
struct TopicName {
  std::string stream;
  std::string topic;

  friend auto operator<=>(const TopicName&, const TopicName&) = default;
};
inline constexpr std::size_t kNamePartMax = 128;
// Topic names in this stream follow Kafka: up to kKafkaNameMax bytes of [a-zA-Z0-9._-], except "." and "..".
inline constexpr std::string_view kKafkaStream = "kafka";
inline constexpr std::size_t kKafkaNameMax = 249;
// Holds the daemon's own topics. Only client::Client reaches them: parse_topic_name() and the runtime's store refuse the stream.
inline constexpr std::string_view kInternalStream = "_sluice";
inline constexpr std::size_t kConnectorKeyMax = 64;
[[nodiscard]] std::string to_string(const TopicName& name);
// Fails with metadata.invalid_name for a topic of kInternalStream.
[[nodiscard]] Result<void> check_not_internal(const TopicName& name);
// Parses a name that a user gave.
[[nodiscard]] Result<TopicName> parse_topic_name(std::string_view text);

// What keeps old segments. Whole leading segments go; the active one only by age, if nothing was appended for so long.
struct RetentionOptions {
  std::optional<std::uint64_t> bytes{};            // per partition; absent = whatever it takes
  bool wait_for_consumers = false;                 // never trim what a known consumer group has not committed …
  std::optional<std::uint64_t> hard_bytes{};       // … unless the partition is beyond this
  std::optional<std::chrono::milliseconds> age{};  // kRetentionAgeMin..kRetentionAgeMax; absent = however old it gets

  friend bool operator==(const RetentionOptions&, const RetentionOptions&) = default;
};

enum class Cleanup : std::uint8_t {
  kDelete,            // retention deletes the oldest records
  kCompact,           // compaction keeps the last record of each key, and retention deletes nothing
  kCompactAndDelete,  // both
};
// The timestamp that Kafka clients see.
enum class TimestampType : std::uint8_t { kCreateTime, kLogAppendTime };
// The hash that maps a key to a partition. Kafka's Java client uses murmur2.
enum class Partitioner : std::uint8_t { kXxh3, kMurmur2 };

// By name. See kafka_configs.hpp.
using KafkaConfigs = std::map<std::string, std::string, std::less<>>;

struct TopicOptions {
  std::uint32_t partitions = 1;                    // 1..kPartitionsMax
  bool enforce_fsync = true;                       // acknowledged after the flush; false: after the bytes are in the page cache
  std::chrono::milliseconds flush_interval{1000};  // enforce_fsync = false only; kFlushIntervalMin..kFlushIntervalMax
  std::uint64_t segment_bytes = 1ULL << 30;        // kSegmentBytesMin..kSegmentBytesMax
  RetentionOptions retention{};
  bool index_sync = false;  // fsync the index concurrently with every fsync of the log
  entry::Codec compression = entry::Codec::kLz4;

  // Other values than these defaults need FeatureLevel::kNegotiated.
  Cleanup cleanup = Cleanup::kDelete;
  std::chrono::milliseconds tombstone_age = std::chrono::hours(24);  // how long compaction keeps a record with a null value
  TimestampType timestamp_type = TimestampType::kCreateTime;
  Partitioner partitioner = Partitioner::kXxh3;
  std::optional<std::uint32_t> batch_bytes_max{};  // Kafka's max.message.bytes; absent = the limit of an entry

  // Other values than these defaults need FeatureLevel::kStatePatches.
  // Kafka's rules for kCreateTime apply: retention ages a record by its own timestamp, which by default may be at most an hour ahead.
  bool uses_record_time = false;
  KafkaConfigs kafka_configs{};  // that a client set; at most kKafkaConfigsBytesMax

  friend bool operator==(const TopicOptions&, const TopicOptions&) = default;
};
inline constexpr std::uint32_t kPartitionsMax = 4096;
inline constexpr std::uint64_t kSegmentBytesMin = 1ULL << 20;
inline constexpr std::uint64_t kSegmentBytesMax = 1ULL << 30;
inline constexpr std::chrono::milliseconds kFlushIntervalMin{10};
inline constexpr std::chrono::milliseconds kFlushIntervalMax{60'000};
inline constexpr std::chrono::milliseconds kRetentionAgeMin = std::chrono::seconds(1);
inline constexpr std::chrono::milliseconds kRetentionAgeMax = std::chrono::hours(24) * 36'500;
inline constexpr std::chrono::milliseconds kTombstoneAgeMax = kRetentionAgeMax;
inline constexpr std::size_t kKafkaConfigsBytesMax = 8192;

// The catalog command that created a partition.
struct PartitionOrigin {
  Incarnation incarnation;  // op of the command; with the group id, it identifies the partition's log
  View created_view;        // view the command was first prepared in

  friend bool operator==(const PartitionOrigin&, const PartitionOrigin&) = default;
};
// Partitions that were added together. They end where the next addition begins.
struct AddedPartitions {
  std::uint32_t first = 0;
  PartitionOrigin origin;

  friend bool operator==(const AddedPartitions&, const AddedPartitions&) = default;
};

// A topic as the catalog knows it.
struct Topic {
  TopicName name;
  Incarnation incarnation;  // op of its create command, never reused
  View created_view;        // view the create was first prepared in
  TopicOptions options;
  std::vector<GroupId> groups;           // one per partition, by partition index; never reused
  std::vector<AddedPartitions> added{};  // ascending

  // A partition's directory and replicas use this, not the topic's own incarnation and view.
  [[nodiscard]] PartitionOrigin origin_of(std::size_t partition) const;

  friend bool operator==(const Topic&, const Topic&) = default;
};

[[nodiscard]] Result<void> validate(const TopicName& name);
[[nodiscard]] Result<void> validate(const TopicOptions& options);
[[nodiscard]] Result<void> validate(const RetentionOptions& retention);
// Accepts "lz4", "zstd" and "none".
[[nodiscard]] Result<entry::Codec> parse_compression(std::string_view name);
// The names are "delete", "compact" and "compact,delete"; "create_time" and "log_append_time"; "xxh3" and
// "murmur2".
[[nodiscard]] Result<Cleanup> parse_cleanup(std::string_view name);
[[nodiscard]] Result<TimestampType> parse_timestamp_type(std::string_view name);
[[nodiscard]] Result<Partitioner> parse_partitioner(std::string_view name);
[[nodiscard]] std::string_view to_string(Cleanup cleanup);
[[nodiscard]] std::string_view to_string(TimestampType type);
[[nodiscard]] std::string_view to_string(Partitioner partitioner);
// Fails with metadata.invalid_option, and names them, if `wanted` differs in options that cannot change on an existing topic:
// partitions, enforce_fsync and index_sync.
[[nodiscard]] Result<void> check_changeable(const TopicOptions& current, const TopicOptions& wanted);
// Returns `current` with the options in which `wanted` differs from `base`, so that a concurrent change of another option survives.
// Removes a stored Kafka config if its option changes without it.
[[nodiscard]] TopicOptions merge_options(TopicOptions current, const TopicOptions& base, const TopicOptions& wanted);
// Whether release 0.1 refuses this name.
[[nodiscard]] bool is_extended(const TopicName& name);
// The name of the first option that release 0.1 lacks and that does not have its default, or an empty string.
[[nodiscard]] std::string_view first_extended_option(const TopicOptions& options);
// Connector keys: 1..kConnectorKeyMax bytes of [a-z0-9_], first a letter.
[[nodiscard]] Result<void> validate_connector_key(std::string_view key);

}  // namespace sluice::metadata
