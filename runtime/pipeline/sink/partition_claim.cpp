// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/partition_claim.hpp"

#include <fmt/format.h>
#include <algorithm>

#include "runtime/pipeline/dead_letters/dead_letter_edits.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {

namespace {

std::uint32_t abi_ordering(config::Ordering ordering) {
  static_assert(static_cast<int>(config::Ordering::kPartition) == SLUICE_ORDERING_PARTITION &&
                static_cast<int>(config::Ordering::kKey) == SLUICE_ORDERING_KEY &&
                static_cast<int>(config::Ordering::kNone) == SLUICE_ORDERING_NONE);
  return static_cast<std::uint32_t>(ordering);
}

Result<PartitionClaim> claim_partition(SinkSession& session, const client::TopicInfo& topic, const client::PartitionInfo& partition,
                                       const config::StartFrom& start_from) {
  if (partition.refused) return fail(*partition.refused);
  Offset start = std::holds_alternative<config::StartLatest>(start_from) ? partition.stable_offset() : partition.first_offset;
  if (const auto* at = std::get_if<TimestampUs>(&start_from)) {
    SLUICE_TRY(start, session.store().reader.offset_for_time(partition.ref, *at));
  }
  const store::BeginAssignment request{session.config().key, start, session.context().placement};
  SLUICE_TRY(const auto position, session.store().offsets.begin_assignment(partition.ref, request));
  return PartitionClaim{.assignment = {partition.ref, topic.name, partition.index, topic.incarnation, position.epoch,
                                       position.committed_next, abi_ordering(session.config().ordering)},
                        .position = position,
                        .log_end = std::max(partition.stable_offset(), position.committed_next)};
}

bool is_in_share(const WorkerContext& context, std::size_t topic, const client::PartitionInfo& partition) {
  if (!context.partitions) return context.share.has(topic, partition.index);
  const auto found = context.partitions->find(partition.ref);
  return found != context.partitions->end() &&
         std::distance(context.partitions->begin(), found) % context.share.count == context.share.index;
}

// A sink that has read the topic before must not skip what was written to a new partition before it noticed. The embedded log gives it a
// position there, but a running sink can be faster. In a first session, the position in partition 0 may be another worker's first one.
Result<bool> reads_all_of_added_partitions(SinkSession& session, const client::TopicInfo& topic, bool restarted) {
  if (!topic.partitions.back().is_added || topic.partitions.front().refused || !(restarted || session.context().partitions)) return false;
  SLUICE_TRY(const auto position, session.store().offsets.position(topic.partitions.front().ref, session.config().key));
  return position.has_value();
}

void show_refused(SinkSession& session, const client::TopicName& topic, PartitionIndex partition, const Error& error) {
  PartitionStatus shown;
  shown.topic = topic;
  shown.partition = partition;
  shown.problem = to_problem(to_outcome(error), session.context().clock->wall());
  session.log().error("partition {} of {} is offline and is not read: {}", partition, client::to_string(topic), shown.problem->text);
  session.board().update([&](ConnectorStatus& status, StateTracker& tracker, Instant) {
    status.last_error = shown.problem;
    status.partitions.push_back(std::move(shown));
    tracker.set_blocked(true);
  });
}

Result<void> check_redrivable(store::RecordReader& reader, const client::TopicInfo& topic, Offset offset) {
  SLUICE_TRY(const auto found, reader.read(topic.partitions.front().ref, {.from = offset, .records_max = 1}));
  if (found.records.empty() || found.records.front().offset != offset) {
    return fail(sluice::Errc::kNotFound, fmt::format("{} has no record at offset {}", client::to_string(topic.name), offset));
  }
  const auto letter = decode_dead_letter(found.records.front().record);
  if (!letter) return fail(Errc::kNotRedrivable, letter.error().message());
  if (!letter->cuts.empty())
    return fail(Errc::kNotRedrivable, fmt::format("the dead letter at offset {} was truncated and is not the whole record", offset));
  return {};
}

}  // namespace

plugin::CallResult<std::optional<std::vector<PartitionClaim>>> claim_inputs(SinkSession& session, LayoutWatch& layouts) {
  const bool restarted = !session.context().is_first_session;
  session.board().update([&](ConnectorStatus& status, StateTracker& tracker, Instant) {
    status.partitions.clear();
    tracker.set_blocked(false);
  });
  std::optional<std::vector<PartitionClaim>> claims;
  const config::ConnectorConfig& config = session.config();
  const auto names = sink_topics(session.store().topics, config);
  if (!names) return std::unexpected(to_outcome(names.error()));
  for (const client::TopicName& name : *names) {
    const auto topic = session.store().topics.describe_topic(name);
    if (!topic && topic.error().is(client::Errc::kTopicNotFound) && is_read_by_pattern(config, name)) continue;  // deleted meanwhile
    if (!topic) return std::unexpected(to_outcome(topic.error()));
    if (!session.context().partitions) layouts.watch(*topic);  // else the back end assigns new partitions
    const auto reads_added = reads_all_of_added_partitions(session, *topic, restarted);
    if (!reads_added) return std::unexpected(to_outcome(reads_added.error()));
    // A matched topic must stay with its worker when other topics come and go.
    const auto named = std::ranges::find(config.streams, name, &config::StreamConfig::name);
    const std::size_t place =
        named == config.streams.end() ? topic->incarnation.value() : static_cast<std::size_t>(named - config.streams.begin());
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (!is_in_share(session.context(), place, partition)) continue;
      if (!claims) claims.emplace();
      auto claim = claim_partition(session, *topic, partition,
                                   partition.is_added && *reads_added ? config::StartFrom(config::StartEarliest{}) : config.start_from);
      if (claim) {
        claims->push_back(*std::move(claim));
      } else if (is_deleted_match(session, name, topic->incarnation)) {
        break;
      } else if (partition.refused ? claim.error().kind() != ErrorKind::kRetry : claim.error().is(client::Errc::kPartitionRefused)) {
        show_refused(session, topic->name, partition.index, claim.error());
      } else {
        return std::unexpected(to_outcome(claim.error()));
      }
    }
  }
  return claims;
}

bool is_deleted_match(const SinkSession& session, const client::TopicName& name, Incarnation incarnation) {
  if (!is_read_by_pattern(session.config(), name)) return false;
  const auto topic = session.store().topics.describe_topic(name);
  return topic ? topic->incarnation != incarnation : topic.error().is(client::Errc::kTopicNotFound);
}

Result<RedriveClaim> claim_dead_letters(SinkSession& session, std::optional<Offset> only) {
  SLUICE_TRY(const auto topic, session.store().topics.describe_topic(dead_letter_topic(session.config().key)));
  const client::PartitionInfo& partition = topic.partitions.front();
  if (only) SLUICE_CHECK(check_redrivable(session.store().reader, topic, *only));
  SLUICE_TRY(PartitionClaim claim, claim_partition(session, topic, partition, config::StartEarliest{}));
  // Read after the claim, so that it covers every edit below claim.log_end.
  SLUICE_TRY(claim.replaced, replaced_dead_letters(session.store(), partition.ref));
  if (only && claim.replaced.contains(*only))
    return fail(Errc::kNotRedrivable, fmt::format("the dead letter at offset {} was edited; retry its replacement", *only));
  Offset next = std::max(claim.position.committed_next, partition.first_offset);
  while (claim.replaced.contains(next)) next = next.next();
  if (only && *only != next) {
    claim.commits = false;
    claim.position = {claim.position.epoch, *only, *only, {}};
    claim.assignment.committed_next = *only;
  }
  const Offset end = only ? only->next() : claim.log_end;
  claim.redrive_end = end;
  const Offset first = std::clamp(partition.first_offset, claim.position.committed_next, end);
  const auto skipped = static_cast<std::uint64_t>(std::distance(claim.replaced.lower_bound(first), claim.replaced.lower_bound(end)));
  return RedriveClaim{std::move(claim), partition.records_between(first, end) - skipped};
}

}  // namespace sluice::pipeline
