// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/retirement/job_leftovers.hpp"

#include <algorithm>
#include <map>
#include <set>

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

// A record does not name its writer, but the sources' states count what they have appended.
struct JobWrites {
  std::set<client::TopicName> topics{};  // empty after a purge
  bool has_other_records = false;        // in those topics; a crash can also cause them
};

Result<JobWrites> find_job_writes(const store::Store& store, const config::RecordedJob& job, const std::vector<client::TopicInfo>& topics) {
  JobWrites writes;
  std::uint64_t logged = 0;
  std::uint64_t appended = 0;
  std::map<std::string, std::pair<client::PartitionRef, std::uint64_t>> newest;  // the place and sequence of each split's state
  for (const client::TopicInfo& topic : topics) {
    if (topic.name.stream != config::stream_of_job(job.name)) continue;
    std::uint64_t records = 0;
    for (const client::PartitionInfo& part : topic.partitions) {
      if (part.refused) continue;
      records += (part.first_offset - Offset(0)) + part.records_between(part.first_offset, part.next_offset);
      for (const config::RecordedJob::End& end : job.ends) {
        SLUICE_TRY(const auto sources, store.states.sources(part.ref, end.key));
        for (const client::SourceSummary& source : sources) {
          const std::string_view split = partition::split_of(source.name);
          if (split == partition::kHoldSplit || split == partition::kReservationSplit) continue;  // a sink's
          writes.topics.insert(topic.name);
          appended += source.forgotten.accounting.delivered;
          if (source.sequence > newest[source.name].second) newest[source.name] = {part.ref, source.sequence};
        }
      }
    }
    if (writes.topics.contains(topic.name)) logged += records;
  }
  for (const auto& [name, place] : newest) {
    if (place.second == 0) continue;
    SLUICE_TRY(const auto state, store.states.source_state(place.first, name));
    if (state) appended += state->accounting.delivered;
  }
  writes.has_other_records = logged > appended;
  return writes;
}

std::string use_by_writers(const client::TopicInfo& topic, const LeftTopic& left, const JobWrites& writes) {
  const bool is_written = writes.topics.contains(topic.name);
  // Only Kafka clients create topics that use record time, and a connector's topic always begins with a hard limit.
  if (topic.options.uses_record_time || (!is_written && !topic.options.retention.hard_bytes)) return "a client has created it";
  const bool is_shared = is_written ? writes.has_other_records : !writes.topics.empty();
  return is_shared && left.undelivered > 0 ? "its undelivered records may be a client's" : "";
}

bool is_needed_by_group(const client::TopicInfo& topic, const pipeline::GroupNeeds& groups) {
  return std::ranges::any_of(topic.partitions, [&](const client::PartitionInfo& partition) {
    const auto group = groups.find({client::to_string(topic.name), partition.index.value()});
    return group != groups.end() && partition.records_between(std::max(group->second, partition.first_offset), partition.next_offset) > 0;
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

Result<std::vector<LeftTopic>> left_topics(const store::Store& store, const config::RecordedJob& job,
                                           const std::vector<client::TopicInfo>& topics, const pipeline::GroupNeeds& groups,
                                           const ReasonToKeep& use) {
  SLUICE_TRY(const JobWrites writes, find_job_writes(store, job, topics));
  std::vector<LeftTopic> found;
  for (const client::TopicInfo& topic : topics) {
    if (!is_topic_of_job(job, topic.name)) continue;
    LeftTopic& left = found.emplace_back(describe_left_topic(topic));
    if (left.kept_because.empty()) left.kept_because = use(topic);
    if (left.kept_because.empty() && is_needed_by_group(topic, groups)) left.kept_because = "a Kafka consumer group has not read all of it";
    if (left.kept_because.empty() && topic.name.stream == config::stream_of_job(job.name))
      left.kept_because = use_by_writers(topic, left, writes);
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
    const auto deleted = topic.kept_because.empty() ? store.topics.delete_topic(topic.name) : Result<void>();
    if (!deleted && !deleted.error().is(client::Errc::kTopicNotFound)) return deleted;
  }
  return {};
}

}  // namespace sluice::app
