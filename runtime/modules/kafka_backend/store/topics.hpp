// SPDX-License-Identifier: Apache-2.0
// A new Kafka topic gets Sluice's options as configs. `segment_bytes` becomes segment.bytes, of at least 9 MiB. `compression` becomes
// compression.type, and the workers use the same codec. `retention.bytes`, or else `retention.hard_bytes`, becomes retention.bytes, and
// `retention.age` retention.ms. `cleanup`, `tombstone_age`, `timestamp_type` and `batch_bytes_max` become cleanup.policy,
// delete.retention.ms, message.timestamp.type and max.message.bytes. `partitioner` is stored in Sluice's meta topic.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "runtime/modules/kafka_backend/store/codec.hpp"
#include "runtime/modules/kafka_backend/store/internal_topics.hpp"
#include "runtime/store/store.hpp"

namespace sluice::store::kafka {

// Where a PartitionRef lives in Kafka.
struct Route {
  PartitionRef ref{};
  TopicPartition partition{};
  std::string compression{};  // empty: as the producer is configured
  // A migrated log keeps its offsets, but Kafka numbers the copy from 0 and without gaps.
  Offset base{};
  std::vector<sluice::partition::OffsetRange> gaps{};  // ascending, at or above `base`

  [[nodiscard]] Offset from_kafka(std::int64_t offset) const;
  // An offset in a gap gives that of the next record. One below `base` gives a negative number.
  [[nodiscard]] std::int64_t to_kafka(Offset offset) const;
};

// librdkafka 2.0 does not expose topic ids. So each topic is registered in the meta table when it is first seen, and the revision of that
// row identifies it.
class Topics final : public TopicAdmin {
 public:
  explicit Topics(InternalTopics& internal) : internal_(internal) {}

  Result<client::TopicInfo> create_topic(const client::TopicName& name, const client::TopicOptions& options) override;
  Result<void> delete_topic(const client::TopicName& name) override;
  Result<client::TopicInfo> purge_topic(const client::TopicName& name) override;
  Result<client::TopicInfo> describe_topic(const client::TopicName& name) override;
  Result<std::vector<client::TopicInfo>> list_topics() override;
  Result<client::TopicInfo> set_retention(const client::TopicName& name, const client::RetentionOptions& retention) override;
  Result<client::TopicInfo> add_partitions(const client::TopicName& name, std::uint32_t total) override;
  Result<client::TopicInfo> configure_topic(const client::TopicName& name, const client::TopicOptions& options,
                                            const client::TopicOptions& base) override;
  std::optional<client::KeyLayout> key_layout(PartitionRef partition) override;
  bool is_compacted(const client::TopicName& name) override;

  // Prepares an empty topic that keeps the incarnation and offsets of `original`. May be repeated.
  [[nodiscard]] Result<client::TopicInfo> adopt(const client::TopicInfo& original);
  [[nodiscard]] Result<std::string> kafka_name(const client::TopicName& name) const;
  // These two do not block. Errors: kPartitionNotFound.
  [[nodiscard]] Result<Route> route(PartitionRef ref);
  [[nodiscard]] Result<Route> route(const TopicPartition& partition);

 private:
  struct CachedSettings {
    Properties values{};
    Steady::time_point expires{};
  };

  // What Kafka does not store about a topic. It has a row in the meta table.
  struct Extras {
    client::Partitioner partitioner = client::Partitioner::kXxh3;
    std::uint32_t first_added = 0;  // the first partition that add_partitions() made; 0 if there is none
  };

  [[nodiscard]] std::string extras_key(const std::string& topic);
  [[nodiscard]] Extras extras_of(const std::string& topic);
  [[nodiscard]] Result<void> store_extras(const std::string& topic, Extras extras);
  [[nodiscard]] Result<void> register_missing(std::span<const TopicLayout> layouts);
  [[nodiscard]] Properties tombstones(const std::string& topic);
  [[nodiscard]] Result<std::vector<client::TopicInfo>> inspect(std::span<const TopicLayout> layouts);
  [[nodiscard]] Properties settings_of(const std::string& topic);
  void cache_settings(const std::string& topic, Properties values);

  InternalTopics& internal_;
  std::mutex mutex_;
  std::map<std::uint64_t, std::string> names_;  // by revision of the registration
  std::map<std::string, CachedSettings> settings_;
  std::map<std::string, std::uint32_t> partition_counts_;  // for key_layout()
  Steady::time_point counts_expire_{};
};

}  // namespace sluice::store::kafka
