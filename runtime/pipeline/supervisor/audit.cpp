// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/audit.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::uint32_t kAuditRecordsMax = 10'000;  // of one read

struct Scanned {
  std::uint64_t records = 0;
  std::uint64_t gaps = 0;
  std::uint64_t trimmed = 0;  // removed by retention meanwhile
};

// Calls `visit(LogRecord)` for every record of [from, to).
template <typename Visit>
Result<Scanned> scan(const store::Store& store, client::PartitionRef partition, Offset from, Offset to, const std::stop_token& stop,
                     Visit&& visit) {
  Scanned out;
  while (from < to) {
    if (stop.stop_requested()) return fail(sluice::Errc::kCancelled, "the audit was cancelled");
    const auto read = store.reader.read(partition, {.from = from, .records_max = kAuditRecordsMax});
    if (!read) {
      const auto earliest = read.error().is(client::Errc::kOutOfRange) ? earliest_of(read.error()) : std::nullopt;
      if (!earliest || *earliest <= from) return fail(read.error());
      out.trimmed += std::min(*earliest, to) - from;
      from = *earliest;
      continue;
    }
    if (read->next <= from) break;
    Offset at = from;
    for (const client::LogRecord& record : read->records) {
      if (record.offset >= to) break;
      out.gaps += record.offset - at;
      at = record.offset.next();
      ++out.records;
      visit(record);
    }
    const Offset end = std::min(read->next, to);
    if (end > at) out.gaps += end - at;
    from = read->next;
  }
  return out;
}

// True also if the first compaction ends during the audit, or if the topic is no longer compacted.
bool may_have_compacted(const store::Store& store, const client::TopicInfo& topic, const client::PartitionInfo& partition) {
  return topic.options.cleanup != metadata::Cleanup::kDelete || partition.compaction.passes != 0 || store.topics.is_compacted(topic.name);
}

std::string judge(const AuditRow& row, bool dead_letters_complete, bool compacted) {
  const std::uint64_t covered = row.committed_next - row.start_offset;
  if (row.committed.sum() != covered) {
    return fmt::format("the outcome counts add up to {}, but {} offsets are committed", row.committed.sum(), covered);
  }
  if (row.log_records + row.log_gaps + row.log_trimmed != covered) {
    return fmt::format("the log has {} records, {} gaps and {} trimmed offsets where {} are committed", row.log_records, row.log_gaps,
                       row.log_trimmed, covered);
  }
  if (row.committed.gap > row.log_gaps + row.log_trimmed || (row.log_trimmed == 0 && !compacted && row.committed.gap != row.log_gaps)) {
    return fmt::format("{} offsets were counted as gaps, the log has {}", row.committed.gap, row.log_gaps);
  }
  if (row.committed.expired > row.log_trimmed) {
    return fmt::format("{} offsets were counted as expired, but only {} are trimmed", row.committed.expired, row.log_trimmed);
  }
  if (dead_letters_complete && row.dead_letters_found < row.committed.dead_lettered) {
    return fmt::format("{} records were counted as dead letters, {} are found", row.committed.dead_lettered, row.dead_letters_found);
  }
  return {};
}

Result<AuditRow> audit_partition(const store::Store& store, const config::ConnectorConfig& config, const client::TopicInfo& topic,
                                 const client::PartitionInfo& partition, const DeadLetterOffsets& buried, const std::stop_token& stop) {
  AuditRow row;
  row.topic = topic.name;
  row.partition = partition.index;
  if (partition.refused) {
    row.consistent = false;
    row.finding = partition.refused->to_string();
    return row;
  }
  SLUICE_TRY(const auto position, store.offsets.position(partition.ref, config.key));
  if (!position) {
    row.start_offset = row.committed_next = partition.first_offset;
    return row;
  }
  row.start_offset = position->start_offset;
  row.committed_next = position->committed_next;
  row.committed = position->accounting;
  const Offset from = std::clamp(partition.first_offset, row.start_offset, row.committed_next);
  row.log_trimmed = from - row.start_offset;
  SLUICE_TRY(const auto counts, scan(store, partition.ref, from, row.committed_next, stop, [](const client::LogRecord&) {}));
  row.log_records = counts.records;
  row.log_gaps = counts.gaps;
  row.log_trimmed += counts.trimmed;
  if (const auto found = buried.by_partition.find({topic.name, partition.index, topic.incarnation}); found != buried.by_partition.end()) {
    const auto& offsets = found->second;
    row.dead_letters_found =
        static_cast<std::uint64_t>(std::distance(offsets.lower_bound(row.start_offset), offsets.lower_bound(row.committed_next)));
  }
  row.finding = judge(row, buried.complete, may_have_compacted(store, topic, partition));
  row.consistent = row.finding.empty();
  return row;
}

}  // namespace

Result<DeadLetterOffsets> find_dead_letters(const store::Store& store, const std::string& connector, const std::stop_token& stop) {
  DeadLetterOffsets found;
  const auto topic = store.topics.describe_topic(dead_letter_topic(connector));
  if (!topic && topic.error().is(client::Errc::kTopicNotFound)) return found;
  if (!topic) return fail(topic.error());
  const client::PartitionInfo& partition = topic->partitions.front();
  if (partition.refused) return fail(*partition.refused);
  found.complete = partition.first_offset == Offset(0) && !may_have_compacted(store, *topic, partition);
  const auto keep = [&](const client::LogRecord& record) {
    const auto letter = decode_dead_letter(record.record);
    if (!letter || !letter->reason.from_sink) return;
    const Coordinates& at = letter->reason.source;
    found.by_partition[{at.topic, at.partition, at.incarnation}].insert(at.offset);
  };
  SLUICE_TRY(const auto scanned, scan(store, partition.ref, partition.first_offset, partition.next_offset, stop, keep));
  found.complete = found.complete && scanned.trimmed == 0;
  return found;
}

Result<std::vector<AuditRow>> audit_sink(const store::Store& store, const config::ConnectorConfig& config, const std::stop_token& stop) {
  // Positions are read before the dead letters are: a letter is in the log before its offset is committed.
  std::vector<client::TopicInfo> topics;
  SLUICE_TRY(const auto names, sink_topics(store.topics, config));
  for (const client::TopicName& name : names) {
    SLUICE_TRY(auto topic, store.topics.describe_topic(name));
    topics.push_back(std::move(topic));
  }
  SLUICE_TRY(auto buried, find_dead_letters(store, config.key, stop));
  std::vector<AuditRow> rows;
  for (const client::TopicInfo& topic : topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      SLUICE_TRY(auto row, audit_partition(store, config, topic, partition, buried, stop));
      if (!row.consistent && buried.complete && row.dead_letters_found < row.committed.dead_lettered) {
        // Committed meanwhile; the letter is there by now, or it is missing indeed.
        SLUICE_TRY(buried, find_dead_letters(store, config.key, stop));
        SLUICE_TRY(row, audit_partition(store, config, topic, partition, buried, stop));
      }
      rows.push_back(std::move(row));
    }
  }
  return rows;
}

Result<SourceStates> newest_source_states(const store::Store& store, const config::ConnectorConfig& config) {
  SourceStates states;
  for (const config::StreamConfig& stream : config.streams) {
    const auto topic = store.topics.describe_topic(stream.name);
    if (!topic && topic.error().is(client::Errc::kTopicNotFound)) continue;
    if (!topic) return fail(topic.error());
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (partition.refused) continue;
      SLUICE_TRY(const auto sources, store.states.sources(partition.ref, config.key));
      for (const client::SourceSummary& source : sources) {
        states.forgotten.in += source.forgotten.in;
        states.forgotten.accounting += source.forgotten.accounting;
        const std::string split(partition::split_of(source.name));
        const auto known = states.newest.find(split);
        if (source.sequence <= (known == states.newest.end() ? 0 : known->second.sequence)) continue;
        SLUICE_TRY(auto state, store.states.source_state(partition.ref, source.name));
        if (state) states.newest.insert_or_assign(split, *std::move(state));
      }
    }
  }
  return states;
}

Result<std::vector<AuditRow>> audit_source(const store::Store& store, const config::ConnectorConfig& config, const std::stop_token& stop) {
  SLUICE_TRY(const SourceStates states, newest_source_states(store, config));
  std::vector<AuditRow> rows;
  std::uint64_t logged = 0;
  SLUICE_TRY(const auto names, source_topics(store, config));
  for (const client::TopicName& name : names) {
    SLUICE_TRY(const auto topic, store.topics.describe_topic(name));
    for (const client::PartitionInfo& partition : topic.partitions) {
      AuditRow row;
      row.topic = topic.name;
      row.partition = partition.index;
      row.consistent = !partition.refused;
      if (partition.refused) {
        row.finding = partition.refused->to_string();
      } else {
        row.committed_next = partition.next_offset;
        row.log_trimmed = partition.first_offset - Offset(0);
        SLUICE_TRY(const auto counts,
                   scan(store, partition.ref, partition.first_offset, partition.next_offset, stop, [](const client::LogRecord&) {}));
        row.log_records = counts.records;
        row.log_gaps = counts.gaps;
        row.log_trimmed += counts.trimmed;
        if (may_have_compacted(store, topic, partition)) logged += counts.gaps;
        logged += partition.records_between(partition.stable_offset(), partition.next_offset);  // the scan cannot read them yet
      }
      rows.push_back(std::move(row));
    }
  }
  if (rows.empty()) return rows;
  AuditRow& first = rows.front();
  std::uint64_t in = states.forgotten.in;
  first.committed = states.forgotten.accounting;
  for (const auto& [split, state] : states.newest) {
    in += state.in;
    first.committed += state.accounting;
  }
  for (const AuditRow& row : rows) logged += row.log_records + row.log_trimmed;
  if (in != first.committed.sum()) {
    first.finding = fmt::format("the source read {} records, but its outcome counts add up to {}", in, first.committed.sum());
  } else if (first.committed.delivered > logged) {
    first.finding = fmt::format("the source appended {} records, but its topics received only {}", first.committed.delivered, logged);
  }
  first.consistent = first.consistent && first.finding.empty();
  return rows;
}

}  // namespace sluice::pipeline
