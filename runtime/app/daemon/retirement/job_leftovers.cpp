// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/retirement/job_leftovers.hpp"

#include <algorithm>

#include "runtime/config/jobs/expansion.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {
namespace {

Offset first_undelivered(const client::PartitionInfo& partition) {
  Offset first = partition.consumers.empty() ? partition.first_offset : partition.next_offset;
  for (const client::PartitionInfo::Consumer& consumer : partition.consumers) first = std::min(first, consumer.committed_next);
  // A sink that has never started has only a hold.
  for (const client::PartitionInfo::Hold& hold : partition.holds) {
    if (std::ranges::count(partition.consumers, hold.group, &client::PartitionInfo::Consumer::group) == 0) first = partition.first_offset;
  }
  return std::max(first, partition.first_offset);
}

bool is_topic_of_job(const config::RecordedJob& job, const client::TopicName& topic) {
  return topic.stream == config::stream_of_job(job.name) || std::ranges::any_of(job.ends, [&](const config::RecordedJob::End& end) {
           return topic == pipeline::dead_letter_topic(end.key) || pipeline::secret_state_owner(topic) == end.key;
         });
}

}  // namespace

LeftTopic describe_left_topic(const client::TopicInfo& topic) {
  LeftTopic left{.name = topic.name};
  for (const client::PartitionInfo& partition : topic.partitions) {
    if (partition.refused) left.kept_because = "a partition is offline, so its undelivered records cannot be counted";
    left.size_bytes += partition.size_bytes;
    if (pipeline::secret_state_owner(topic.name)) continue;  // its records are not for delivery
    left.undelivered += partition.records_between(first_undelivered(partition), partition.next_offset);
  }
  return left;
}

std::vector<LeftTopic> left_topics(const config::RecordedJob& job, const std::vector<client::TopicInfo>& topics, const ReasonToKeep& use) {
  std::vector<LeftTopic> found;
  for (const client::TopicInfo& topic : topics) {
    if (!is_topic_of_job(job, topic.name)) continue;
    LeftTopic& left = found.emplace_back(describe_left_topic(topic));
    if (left.kept_because.empty()) left.kept_because = use(topic);
  }
  return found;
}

Result<bool> has_left_position(const store::Store& store, const config::RecordedJob& job, const std::vector<client::TopicInfo>& topics) {
  for (const client::TopicInfo& topic : topics) {
    if (topic.name.stream != config::stream_of_job(job.name)) continue;
    for (const client::PartitionInfo& partition : topic.partitions) {
      for (const config::RecordedJob::End& end : job.ends) {
        SLUICE_TRY(const auto offset, store.offsets.position(partition.ref, end.key));
        SLUICE_TRY(const auto sources, store.states.sources(partition.ref, end.key));
        if (offset || std::ranges::any_of(sources, [](const client::SourceSummary& source) { return source.sequence > 0; })) return true;
      }
    }
  }
  return false;
}

Result<void> remove_leftovers(const store::Store& store, const config::RecordedJob& job, const std::vector<LeftTopic>& topics) {
  // Positions go first, so that a crash cannot leave a position whose records are gone.
  for (const config::RecordedJob::End& end : job.ends) {
    const auto purged = pipeline::purge_connector(store, end.key, /*dry_run=*/false);
    if (!purged && !purged.error().is(pipeline::Errc::kConnectorNotFound)) return fail(purged.error());
  }
  for (const LeftTopic& topic : topics) {
    if (topic.kept_because.empty()) SLUICE_CHECK(store.topics.delete_topic(topic.name));
  }
  return {};
}

}  // namespace sluice::app
