// SPDX-License-Identifier: Apache-2.0
// Measures what each job holds on the disk, and frees its delivered records.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {

// The sources that wait together: those of one job, or one source from a connector file.
struct DiskUser {
  std::string name{};  // "job 'logs'" or "source 'logs'"
  bool is_job = false;
  std::filesystem::path data_dir{};
  std::vector<config::ConnectorConfig> sources{};
};

// The lowest offset that a Kafka consumer group still needs, by topic and partition index.
using GroupNeeds = std::map<std::pair<std::string, std::uint32_t>, Offset>;

struct Holding {
  std::uint64_t bytes = 0;  // of the user's topics and dead letters, without those that were just freed
  std::uint64_t freed_bytes = 0;
  std::vector<const client::TopicInfo*> histories{};  // the topics of History::kLimited that have delivered records; owned by Holdings
  // The topic that holds the most, and the reason for its size.
  client::TopicName largest{};
  std::string lagging_sink{};     // empty if every sink has delivered it
  std::string dead_letters_of{};  // the connector's key, if it is a dead-letter topic
};

// One look at the log. Every call blocks.
class Holdings {
 public:
  // `read_groups` is called at most once, and only if a topic has records to free. Nothing is freed if it fails.
  Holdings(const store::Store& store, std::vector<client::TopicInfo> topics, std::vector<KnownSink> sinks,
           std::function<Result<GroupNeeds>()> read_groups)
      : store_(store), topics_(std::move(topics)), sinks_(std::move(sinks)), read_groups_(std::move(read_groups)) {}

  [[nodiscard]] Result<Holding> free_and_measure(const DiskUser& user);
  // Frees about `bytes` of the oldest delivered records in the holding's histories, in whole segments. Returns the freed bytes.
  [[nodiscard]] std::uint64_t shorten(const Holding& holding, std::uint64_t bytes);

 private:
  // Null if none of the user's sources writes the topic.
  [[nodiscard]] Result<const config::ConnectorConfig*> writer_of(const DiskUser& user, const client::TopicInfo& topic) const;
  // The end of the records that every sink and consumer group has committed. Nothing if there are none, or too few to be worth a request.
  [[nodiscard]] std::optional<Offset> delivered_end(const client::TopicName& topic, const client::PartitionInfo& partition);
  // Frees the oldest `share` of each partition's delivered records, or as many more as it takes to free a segment.
  [[nodiscard]] std::uint64_t free_delivered(const client::TopicInfo& topic, double share);
  // The first offset that one of the topic's sinks has not committed, and that sink. Nothing if the topic has no sink.
  [[nodiscard]] std::optional<client::PartitionInfo::Consumer> slowest_sink(const client::TopicName& topic,
                                                                            const client::PartitionInfo& partition) const;
  [[nodiscard]] std::string lagging_sink(const client::TopicInfo& topic) const;

  const store::Store& store_;
  std::vector<client::TopicInfo> topics_;
  std::vector<KnownSink> sinks_;
  std::function<Result<GroupNeeds>()> read_groups_;
  std::optional<Result<GroupNeeds>> groups_;
};

}  // namespace sluice::pipeline
