// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/position_validator.hpp"

#include <fmt/format.h>
#include <algorithm>

#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::string_view kRollbackSplit = "#rollback";

plugin::Outcome sink_went_back(const std::string& key, const plugin::Assignment& part, Offset sink_next) {
  const std::string topic = client::to_string(part.topic);
  return refused(
      plugin::OutcomeClass::kFatal, "pipeline.position_went_back",
      fmt::format("the destination has partition {} of {} up to offset {}, but offset {} was committed: it has lost delivered records",
                  part.partition, topic, sink_next, part.committed_next),
      fmt::format("Restore the destination's data, or redeliver the records that are still in the log: `sluice connector seek {} --topic "
                  "{} --partition {} --offset {}`.",
                  key, topic, part.partition, sink_next));
}

plugin::Outcome log_went_back(const plugin::Assignment& part, Offset sink_next) {
  return refused(plugin::OutcomeClass::kFatal, "pipeline.position_beyond_log",
                 fmt::format("the destination has partition {} of {} up to offset {}, but the log was found to end before that (committed "
                             "offset {}): the log was rolled back, and the sink would skip new records",
                             part.partition, client::to_string(part.topic), sink_next, part.committed_next),
                 "If an older data directory was put back, stop the daemon and run `sluice restore --in-place`. Otherwise point the sink "
                 "at a new destination.");
}

Result<void> store_marker(const store::Store& store, client::PartitionRef partition, const store::BeginSource& marker, Bytes value) {
  SLUICE_TRY(const client::BegunSource begun, store.states.begin_source(partition, marker));
  const std::uint64_t sequence = (begun.state ? begun.state->sequence : 0) + 1;
  client::AppendBatch batch;
  SLUICE_CHECK(
      batch.set_state({.connector = marker.source, .sequence = sequence, .bytes = ByteVector(value.begin(), value.end())}, begun.epoch));
  SLUICE_CHECK(store.writer.append(partition, std::move(batch)));
  return {};
}

}  // namespace

std::optional<plugin::Outcome> PositionValidator::validate(PartitionClaim& claim, Offset sink_next) {
  auto conflict = find_conflict(claim, sink_next);
  if (!conflict) return to_outcome(conflict.error());
  return *std::move(conflict);
}

Result<std::optional<plugin::Outcome>> PositionValidator::find_conflict(PartitionClaim& claim, Offset sink_next) {
  const plugin::Assignment& part = claim.assignment;
  if (sink_next < part.committed_next) {
    SLUICE_TRY(const bool harmless, never_had_any(part, sink_next, claim.position));
    if (!harmless) return sink_went_back(session_.config().key, part, sink_next);
  }
  if (sink_next > claim.log_end && session_.context().placement != Epoch{}) {
    // The previous owner may have delivered records that were appended after the claim. The write comes first because a
    // description can be stale without a quorum.
    const std::string marker = partition::source_name(session_.config().key, kRollbackSplit);
    SLUICE_CHECK(session_.store().states.begin_source(part.ref, {marker, session_.context().placement}));
    SLUICE_TRY(const auto topic, session_.store().topics.describe_topic(part.topic));
    if (topic.incarnation != part.incarnation) return fail(client::Errc::kFenced, "the topic was recreated");
    const client::PartitionInfo& current = topic.partitions.at(part.partition.value());
    if (current.refused) return fail(*current.refused);
    claim.log_end = current.stable_offset();
  }
  SLUICE_TRY(const bool rolled_back, log_was_rolled_back(claim, sink_next));
  if (rolled_back) return log_went_back(part, sink_next);

  if (own_positions_) {
    SLUICE_TRY(claim.marker, DeliveryMarker::begin(session_, part.ref, std::min(sink_next, part.committed_next)));
    // Older releases wrote no marker. Without one, only dead letters explain why the sink is behind, and they can be purged.
    SLUICE_TRY(auto marker, claim.marker->prepare(claim.position.start_offset, {part.committed_next, claim.position.accounting}));
    if (marker) {
      SLUICE_CHECK(session_.store().writer.append(part.ref, *std::move(marker)));
      claim.marker->stored();
    }
  }
  claim.resume_next = claim.commits ? std::max(sink_next, part.committed_next) : part.committed_next;
  if (claim.resume_next > part.committed_next) {
    // A crash may have come between a dead letter and the commit of its offset.
    SLUICE_TRY(claim.dead_lettered, dead_letters_of(part));
  }
  return std::nullopt;
}

// The marker holds the cluster id, so a restore, which changes the id, voids it. It is cleared once the sink would skip nothing.
Result<bool> PositionValidator::log_was_rolled_back(const PartitionClaim& claim, Offset sink_next) {
  const store::BeginSource marker{partition::source_name(session_.config().key, kRollbackSplit), session_.context().placement};
  const std::string cluster = to_hex(session_.context().cluster_id);
  SLUICE_TRY(const auto stored, session_.store().states.source_state(claim.assignment.ref, marker.source));
  const bool marked = stored && as_text(stored->bytes) == cluster;
  const bool rolled_back = sink_next > (marked ? claim.position.committed_next : claim.log_end);
  if (rolled_back != marked)
    SLUICE_CHECK(store_marker(session_.store(), claim.assignment.ref, marker, rolled_back ? as_bytes(cluster) : Bytes{}));
  return rolled_back;
}

Result<std::set<Offset>> PositionValidator::dead_letters_of(const plugin::Assignment& part) {
  if (!dead_letters_) {
    SLUICE_TRY(dead_letters_, find_dead_letters(session_.store(), session_.config().key));
  }
  return dead_letters_->by_partition[{part.topic, part.partition, part.incarnation}];
}

Result<bool> PositionValidator::never_had_any(const plugin::Assignment& part, Offset sink_next, const client::GroupPosition& position) {
  SLUICE_TRY(const bool explained, DeliveryMarker::explains(session_, part.ref, position, sink_next));
  if (explained) return true;
  SLUICE_TRY(const std::set<Offset> dead_lettered, dead_letters_of(part));
  // Of records that came again after a seek there may be older letters.
  std::uint64_t letters_left = position.accounting.dead_lettered;
  // The gap of a restore would excuse any later loss, so it counts only for a range that is long enough to contain it.
  constexpr std::uint64_t kRestoreGapMin = 1ULL << 32;
  const bool has_gap_elsewhere = position.accounting.gap >= kRestoreGapMin && sink_next + kRestoreGapMin > part.committed_next;
  const std::uint64_t gaps_max = has_gap_elsewhere ? 0 : position.accounting.gap;
  std::uint64_t gaps = 0;
  for (Offset at = std::max(sink_next, position.start_offset); at < part.committed_next;) {
    const auto read = session_.store().reader.read(part.ref, {.from = at});
    if (!read && read.error().is(client::Errc::kOutOfRange)) {
      SLUICE_TRY(const auto topic, session_.store().topics.describe_topic(part.topic));
      const Offset first = topic.partitions.at(part.partition.value()).first_offset;
      if (first <= at) return fail(read.error());
      // Nobody can tell any more which of these the sink had: no more may have been removed than expired unseen or are dead letters.
      const Offset end = std::min(first, part.committed_next);
      const auto letters_there =
          std::min(letters_left, static_cast<std::uint64_t>(std::distance(dead_lettered.lower_bound(at), dead_lettered.lower_bound(end))));
      if (end - at > position.accounting.expired + gaps_max + letters_there) return false;
      letters_left -= letters_there;
      at = end;
      continue;
    }
    if (!read) return fail(read.error());
    if (at < read->compacted_end) gaps += std::min(read->next, part.committed_next) - at;
    for (const client::LogRecord& record : read->records) {
      if (record.offset >= part.committed_next) break;
      if (at < read->compacted_end) --gaps;
      if (!dead_lettered.contains(record.offset) || letters_left == 0) return false;
      --letters_left;
    }
    if (read->next <= at)
      return fail(sluice::Errc::kInternal, fmt::format("a read at offset {}, below a committed one, found nothing", at));
    at = read->next;
  }
  // Compaction may have removed records, such as tombstones, that the destination had and has lost.
  return gaps <= gaps_max + letters_left;
}

}  // namespace sluice::pipeline
