// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/dropped_topics.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "runtime/changes/records.hpp"
#include "runtime/pipeline/disk/disk_budget.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kDroppedTopicsInterval{2};
// A source that lists no table for this long is not a change source.
constexpr std::chrono::minutes kTableListWait{1};
constexpr std::chrono::seconds kGroupListingInterval{10};
// A job's default. With a longer age, the operator wants to keep delivered records.
constexpr std::chrono::hours kDisposableAgeMax{24};

// A table's own topic is SCHEMA.TABLE. A source omits the schema of its configured database from the table's name.
bool is_topic_of_table(std::string_view topic, const std::string& table) {
  return topic == table || topic.ends_with('.' + table);
}

bool has_delivered_all(const client::PartitionInfo& partition, const std::string& sink) {
  const auto found = std::ranges::find(partition.consumers, sink, &client::PartitionInfo::Consumer::group);
  return found != partition.consumers.end() && found->committed_next >= partition.next_offset;
}

}  // namespace

bool DroppedTopics::applies_to(const WorkerContext& context) {
  return !context.config->loaded.job.empty() && !context.is_one_off && context.share.count == 1 && context.known_sinks &&
         context.store->topics.has_retention_holds();
}

DroppedTopics::DroppedTopics(const WorkerContext& context)
    : context_(context), next_check_(context.clock->monotonic() + kDroppedTopicsInterval), search_ends_at_(next_check_ + kTableListWait) {}

void DroppedTopics::search(const std::vector<plugin::TableStatus>& tables) {
  const auto topics = context_.store->topics.topic_incarnations();
  if (!topics) return;
  has_searched_ = true;
  std::set<std::string, std::less<>> captured;
  for (const plugin::TableStatus& table : tables) captured.insert(table.name);
  const std::vector<config::StreamConfig>& streams = context_.config->streams;
  for (const auto& [name, incarnation] : *topics) {
    if (name.stream != streams.front().name.stream || std::ranges::count(streams, name, &config::StreamConfig::name) > 0) continue;
    if (!captured.contains(name.topic) && !captured.contains(name.topic.substr(name.topic.find('.') + 1))) candidates_.try_emplace(name);
  }
}

Result<bool> DroppedTopics::ends_with_gone_marker(const client::TopicInfo& topic) const {
  const client::PartitionInfo& first = topic.partitions.front();
  if (first.refused) return fail(*first.refused);
  if (first.next_offset == first.first_offset) return false;
  SLUICE_TRY(const auto last, context_.store->reader.read(first.ref, {.from = Offset(first.next_offset.value() - 1), .records_max = 1}));
  const auto mention = last.records.empty() ? std::nullopt : changes::table_mention(last.records.front().record);
  const auto table = mention && mention->is_gone ? changes::decode_table(mention->header) : std::nullopt;
  return table && table->source == context_.config->key && is_topic_of_table(topic.name.topic, table->table);
}

bool DroppedTopics::may_delete(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks) const {
  // The log does not know what Kafka clients have read, so for them the records stay as long as retention keeps them.
  const auto age = topic.options.retention.age;
  const bool keeps_delivered = context_.serves_kafka || !age || *age > kDisposableAgeMax ||
                               history_of(topic, context_.config->streams, /*is_of_job=*/true) != History::kDisposable;
  return std::ranges::all_of(topic.partitions, [&](const client::PartitionInfo& partition) {
    if (partition.refused) return false;
    if (keeps_delivered && partition.first_offset < partition.next_offset) return false;
    // A position goes with the topic. Only a pattern is sure to read the next topic of this name from its start; a sink that is removed,
    // rejected or unreachable may return with start_from = "latest".
    const auto is_done = [&](const auto& reader) {
      const auto sink = std::ranges::find(sinks, reader.group, &KnownSink::key);
      return sink != sinks.end() && sink->reads(topic.name) && has_delivered_all(partition, reader.group);
    };
    const auto needs_topic = [&](const KnownSink& sink) {
      // A sink that names the topic would create it again.
      if (std::ranges::count(sink.streams, topic.name) > 0) return true;
      return sink.enabled && sink.reads(topic.name) && !has_delivered_all(partition, sink.key);
    };
    return !partition.consumers.empty() && std::ranges::all_of(partition.consumers, is_done) &&
           std::ranges::all_of(partition.holds, is_done) && std::ranges::none_of(sinks, needs_topic);
  });
}

// A group would lose its offsets too, and by default a consumer without one starts at the end.
bool DroppedTopics::has_consumer_group(const client::TopicName& topic, Instant now) {
  if (!context_.serves_kafka) return false;
  const std::string name = client::to_string(topic);
  // A deletion needs a listing of this check. An older one can only postpone it.
  if (now == groups_read_at_ && knows_groups_) return topics_of_groups_.contains(name);
  if (now < groups_read_at_ + kGroupListingInterval && (!knows_groups_ || topics_of_groups_.contains(name))) return true;
  if (context_.disk_budget == nullptr) return true;
  const auto needs = context_.disk_budget->group_needs();
  groups_read_at_ = now;
  knows_groups_ = needs.has_value();
  if (!needs) return true;
  topics_of_groups_.clear();
  for (const auto& [partition, offset] : *needs) topics_of_groups_.insert(partition.first);
  return topics_of_groups_.contains(name);
}

std::vector<client::TopicInfo> DroppedTopics::remove_delivered(const plugin::Instance& source, Instant now) {
  next_check_ = now + kDroppedTopicsInterval;
  if (!has_searched_) {
    const std::vector<plugin::TableStatus> tables = source.tables();
    if (!tables.empty()) search(tables);
    if (tables.empty() && now >= search_ends_at_) has_searched_ = true;
  }
  if (candidates_.empty()) return {};
  const std::vector<KnownSink> sinks = context_.known_sinks();
  std::vector<client::TopicInfo> deleted;
  // After an error the candidate stays, and the next check tries again.
  const auto is_settled = [&](const client::TopicName& name, std::optional<Offset>& end) {
    auto topic = context_.store->topics.describe_topic(name);
    if (!topic) return topic.error().is(client::Errc::kTopicNotFound);
    if (const Offset next = topic->partitions.front().next_offset; end != next) {
      const auto has_ended = ends_with_gone_marker(*topic);
      if (!has_ended || !*has_ended) return has_ended.has_value();
      end = next;
    }
    if (!may_delete(*topic, sinks) || has_consumer_group(name, now) || !context_.store->topics.delete_topic(name)) return false;
    deleted.push_back(*std::move(topic));
    return true;
  };
  for (auto candidate = candidates_.begin(); candidate != candidates_.end();)
    candidate = is_settled(candidate->first, candidate->second) ? candidates_.erase(candidate) : std::next(candidate);
  return deleted;
}

}  // namespace sluice::pipeline
