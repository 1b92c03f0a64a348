// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/group_log.hpp"

#include "core/backup/coordinator_topic.hpp"
#include "core/base/clock.hpp"
#include "core/client/answer.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::chrono::seconds kGroupLogTimeout{10};
constexpr std::chrono::seconds kGroupCatalogTimeout{3};
constexpr std::size_t kGroupBatchBytes = 8U << 20;

client::TopicOptions group_topic_options() {
  // Small segments keep the part of the log that awaits compaction, and so the time to load it, short.
  return {.segment_bytes = 8U << 20, .cleanup = metadata::Cleanup::kCompact, .tombstone_age = std::chrono::hours(1)};
}

Result<std::vector<metadata::Topic>> catalog_topics(client::LeaderClient& leader) {
  const auto ask = [&](auto done) { leader.topics(std::nullopt, std::move(done)); };
  SLUICE_TRY(client::CatalogTopics catalog, client::Answer<client::CatalogTopics>::wait(kGroupCatalogTimeout, ask));
  return *std::move(catalog.topics);
}

}  // namespace

const client::TopicName& group_topic() {
  static const client::TopicName kName = backup::coordinator_topic();
  return kName;
}

Result<std::optional<client::PartitionRef>> GroupLog::find() {
  SLUICE_TRY(const auto topics, catalog_topics(leader_));
  const auto found = std::ranges::find(topics, group_topic(), &metadata::Topic::name);
  return found == topics.end() ? std::nullopt : std::optional(client::PartitionRef{found->groups.front()});
}

Result<client::PartitionRef> GroupLog::create() {
  SLUICE_TRY(auto partition, find());
  if (partition) return *partition;
  const auto created = client_.create_topic(group_topic(), group_topic_options());
  if (created) return created->partitions.front().ref;
  SLUICE_TRY(partition, find());
  if (partition) return *partition;
  return fail(created.error());
}

Result<LoadedCoordinator> GroupLog::load(const Term& term) {
  SLUICE_TRY(const Offset end, append(term, {marker_record()}));
  const auto ask_bounds = [&](auto done) { leader_.current_bounds(term.partition, std::move(done)); };
  SLUICE_TRY(const client::OffsetBounds bounds, client::Answer<client::OffsetBounds>::wait(kGroupLogTimeout, ask_bounds));
  LoadedCoordinator loaded;
  client::ReadRequest request{.from = bounds.first, .records_max = 100'000, .whole_entries = true};
  const auto ask_records = [&](auto done) { leader_.read(term.partition, term.view, request, std::move(done)); };
  while (request.from < end) {
    SLUICE_TRY(auto runs, client::Answer<std::vector<client::LeaderRead>>::wait(kGroupLogTimeout, ask_records));
    SLUICE_TRY(const client::ReadResult read, runs.front().decode());
    for (const client::LogRecord& found : read.records) {
      if (auto applied = loaded.replay(found.offset, found.record.key.value_or(Bytes()), found.record.payload); !applied) {
        return fail(std::move(applied).error().with("offset", std::to_string(found.offset.value())));
      }
    }
    if (read.next <= request.from) return fail(sluice::Errc::kInternal, "the log of the consumer groups ends before its marker");
    request.from = read.next;
  }
  return loaded;
}

Result<Offset> GroupLog::append(const Term& term, const std::vector<GroupRecord>& records) {
  const TimestampUs now = system_clock().wall();
  Offset end{};
  for (auto next = records.begin(); next != records.end();) {
    client::AppendBatch batch;
    for (; next != records.end() && (batch.size_bytes() < kGroupBatchBytes || std::prev(next)->joins_next); ++next) {
      const std::optional<Bytes> value = next->value ? std::optional<Bytes>(*next->value) : std::nullopt;
      SLUICE_CHECK(batch.add({.id = {}, .key = Bytes(next->key), .payload = value, .origin_timestamp = now, .headers = {}}));
    }
    const auto send = [&](auto done) {
      leader_.append(term.partition, term.view, std::move(batch), std::nullopt, client::KafkaCodec::kNone, std::move(done));
    };
    SLUICE_TRY(const client::LeaderAppend stored, client::Answer<client::LeaderAppend>::wait(kGroupLogTimeout, send));
    end = stored.next_offset;
  }
  return end;
}

Result<std::map<client::TopicName, Incarnation>> GroupLog::catalog() {
  SLUICE_TRY(const auto topics, catalog_topics(leader_));
  std::map<client::TopicName, Incarnation> incarnations;
  for (const metadata::Topic& topic : topics) incarnations.emplace(topic.name, topic.incarnation);
  return incarnations;
}

Result<std::vector<client::PartitionRef>> GroupLog::user_partitions() {
  SLUICE_TRY(const auto topics, catalog_topics(leader_));
  std::vector<client::PartitionRef> partitions;
  for (const metadata::Topic& topic : topics) {
    if (topic.name.stream == metadata::kInternalStream) continue;
    for (const GroupId group : topic.groups) partitions.push_back({group});
  }
  return partitions;
}

}  // namespace sluice::kafka_api
