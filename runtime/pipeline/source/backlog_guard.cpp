// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/backlog_guard.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::uint64_t kChecksPerLimit = 8;
// A one-off job can have a low limit, and its sink would then run out of records between two checks.
constexpr std::chrono::milliseconds kOneOffResumeCheckInterval{50};

// A waiting source resumes well below the limit, because it may have to reconnect.
std::uint64_t resume_below(std::uint64_t limit) {
  return limit / 4 * 3;
}

std::string backlog_hint(const std::string& key, const std::string& topic, const KnownSink* sink, bool reads_topic) {
  if (sink == nullptr) {
    return fmt::format(
        "No sink '{0}' is defined. Restore its definition, or run `sluice connector purge {0} --yes` to give up its records.", key);
  }
  if (!reads_topic) {
    return fmt::format(
        "Sink '{0}' no longer reads this topic. Disable it, run `sluice connector purge {0} --yes`, which deletes all its offsets, "
        "and enable it again. Or add the topic to its [[streams]] again.",
        key);
  }
  if (!sink->enabled) {
    return fmt::format("Sink '{0}' is disabled. Enable it, or run `sluice connector purge {0} --yes` to give up its records.", key);
  }
  return fmt::format(
      "Run `sluice connector why {}` and fix the sink; the source then resumes by itself. The source's origin keeps the "
      "data meanwhile, so watch its disk space. For a larger backlog, run `sluice topic retention {} --hard-bytes SIZE`.",
      key, topic);
}

}  // namespace

Result<void> BacklogGuard::watch(const client::TopicInfo& topic) {
  Watched& watched = topics_[topic.name];
  for (const client::PartitionInfo& partition : topic.partitions) by_partition_[partition.ref] = &watched;
  next_check_ = Instant{0};
  return inspect(topic, context_.known_sinks());
}

void BacklogGuard::forget(const client::TopicInfo& topic) {
  const auto watched = topics_.find(topic.name);
  if (watched == topics_.end()) return;
  std::erase_if(by_partition_, [&](const auto& partition) { return partition.second == &watched->second; });
  topics_.erase(watched);
}

void BacklogGuard::count(const PolledRecords& records) {
  for (const PolledRecords::Part& part : records.parts) {
    Watched& watched = *by_partition_.at(part.to);
    watched.needs_check = true;
    watched.unchecked_bytes += part.batch.size_bytes();
    if (watched.unchecked_bytes >= watched.bytes_between_checks) next_check_ = Instant{0};
  }
}

bool BacklogGuard::check(Instant now) {
  if (now < next_check_) return !conditions_.empty();
  next_check_ = now + kBacklogCheckInterval;
  conditions_.clear();
  std::optional<std::vector<KnownSink>> sinks;
  for (auto& [name, watched] : topics_) {
    if (watched.needs_check || !watched.conditions.empty()) {
      if (!sinks) sinks = context_.known_sinks();
      const auto topic = context_.store->topics.describe_topic(name);
      // After any other error the last result stands, and the next check tries again.
      if (!topic && topic.error().is(client::Errc::kTopicNotFound)) watched.conditions.clear();
      watched.needs_check = !topic || !inspect(*topic, *sinks);
    }
    conditions_.insert(conditions_.end(), watched.conditions.begin(), watched.conditions.end());
  }
  if (context_.is_one_off && !conditions_.empty()) next_check_ = now + kOneOffResumeCheckInterval;
  return !conditions_.empty();
}

Result<void> BacklogGuard::place_holds(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks) const {
  const store::Store& store = *context_.store;
  for (const KnownSink& sink : sinks) {
    if (!sink.reads(topic.name)) continue;
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused || partition.hold_of(sink.key) != nullptr) continue;
      if (!sink.enabled) {
        // A disabled sink without an offset has never run, or was purged.
        SLUICE_TRY(const auto position, store.offsets.position(partition.ref, sink.key));
        if (!position) continue;
      }
      SLUICE_CHECK(store.states.begin_source(partition.ref, {partition::hold_name(sink.key)}));
    }
  }
  return {};
}

Result<void> BacklogGuard::inspect(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks) {
  Watched& watched = topics_.at(topic.name);
  const client::RetentionOptions& retention = topic.options.retention;
  const std::uint64_t limit = retention.wait_for_consumers ? retention.hard_bytes.value_or(UINT64_MAX) : UINT64_MAX;
  watched.bytes_between_checks = limit / kChecksPerLimit;
  watched.unchecked_bytes = 0;

  // A partition that cannot be described may still hold the backlog.
  const auto is_unavailable = [](const client::PartitionInfo& partition) {
    return partition.refused && partition.refused->kind() == ErrorKind::kRetry;
  };
  if (!watched.conditions.empty() && std::ranges::any_of(topic.partitions, is_unavailable)) return {};

  std::map<std::string, std::uint64_t> backlogs;  // by sink, of its worst partition
  for (const client::PartitionInfo& partition : topic.partitions) {
    for (const client::PartitionInfo::Hold& hold : partition.holds) backlogs[hold.group] = std::max(backlogs[hold.group], hold.bytes);
  }
  const std::string name = client::to_string(topic.name);
  const std::vector<plugin::Condition> before = std::exchange(watched.conditions, {});
  for (const auto& [key, bytes] : backlogs) {
    const std::string subject = fmt::format("{} {}", key, name);
    const auto known = std::ranges::find(before, subject, &plugin::Condition::subject);
    if (bytes < (known == before.end() ? limit : resume_below(limit))) continue;
    const auto found = std::ranges::find(sinks, key, &KnownSink::key);
    const KnownSink* const sink = found == sinks.end() ? nullptr : &*found;
    watched.conditions.push_back(
        {.code = std::string(kSinkBehindCode),
         .subject = subject,
         .severity = plugin::Severity::kError,
         .text = fmt::format("the source waits for sink '{}', whose backlog in topic {} has reached retention.hard_bytes ({} bytes)", key,
                             name, limit),
         .hint = backlog_hint(key, name, sink, sink != nullptr && sink->reads(topic.name)),
         .since = known == before.end() ? context_.clock->wall() : known->since});
  }
  return place_holds(topic, sinks);
}

}  // namespace sluice::pipeline
