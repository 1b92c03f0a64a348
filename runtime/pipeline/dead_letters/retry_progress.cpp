// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/retry_progress.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/pipeline/dead_letters/dead_letter_edits.hpp"

namespace sluice::pipeline {

RetriedOffsets RetriedOffsets::decode(const std::optional<client::SourceState>& state, Incarnation incarnation) {
  RetriedOffsets offsets;
  if (!state) return offsets;
  ByteReader reader(state->bytes);
  if (reader.get<std::uint64_t>() != incarnation.value()) return offsets;
  while (const auto from = reader.get<std::uint64_t>()) offsets.add(Offset(*from), Offset(reader.get<std::uint64_t>().value_or(0)));
  return offsets;
}

ByteVector RetriedOffsets::encode(Incarnation incarnation) const {
  ByteVector bytes;
  ByteWriter writer(bytes);
  writer.put(std::uint64_t{incarnation.value()});
  for (const auto& [from, to] : ranges_) {
    writer.put(from.value());
    writer.put(to.value());
  }
  return bytes;
}

void RetriedOffsets::add(Offset from, Offset to) {
  if (to <= from) return;
  auto range = ranges_.upper_bound(from);
  if (range != ranges_.begin() && std::prev(range)->second >= from) --range;
  for (; range != ranges_.end() && range->first <= to; range = ranges_.erase(range)) {
    from = std::min(from, range->first);
    to = std::max(to, range->second);
  }
  ranges_.emplace(from, to);
}

void RetriedOffsets::add(const RetriedOffsets& other) {
  for (const auto& [from, to] : other.ranges_) add(from, to);
}

Offset RetriedOffsets::next_missing(Offset from) const {
  const auto after = ranges_.upper_bound(from);
  return after == ranges_.begin() ? from : std::max(from, std::prev(after)->second);
}

std::uint64_t RetriedOffsets::count_missing(const client::PartitionInfo& partition) const {
  std::uint64_t count = 0;
  Offset next = partition.first_offset;
  for (const auto& [from, to] : ranges_) {
    count += partition.records_between(next, std::min(from, partition.next_offset));
    next = std::max(next, to);
  }
  return count + partition.records_between(next, partition.next_offset);
}

RetriedOffsets RetryProgress::settled() const {
  RetriedOffsets offsets = retried;
  for (const Offset offset : replaced) offsets.add(offset, offset.next());
  return offsets;
}

Result<RetryProgress> read_retry_progress(const store::Store& store, const std::string& connector, const client::TopicInfo& letters) {
  const client::PartitionRef partition = letters.partitions.front().ref;
  SLUICE_TRY(auto replaced, replaced_dead_letters(store, partition));
  SLUICE_TRY(const auto of_source, store.states.source_state(partition, kRetriedSource));
  SLUICE_TRY(const auto of_sink, store.offsets.position(partition, connector));
  RetryProgress progress{std::move(replaced), RetriedOffsets::decode(of_source, letters.incarnation)};
  if (of_sink) progress.retried.add(Offset(0), of_sink->committed_next);
  return progress;
}

Result<std::uint64_t> count_waiting_dead_letters(const store::Store& store, const client::PartitionInfo& partition,
                                                 const RetryProgress& progress) {
  constexpr std::size_t kReadRecordsMax = 1000;
  RetriedOffsets settled = progress.settled();
  // The markers of Kafka's transactions take offsets, and only a read shows which.
  Offset next = settled.next_missing(partition.first_offset);
  for (std::size_t seen = 0; store.writer.has_transactions() && next < partition.next_offset && seen < kReadRecordsMax;) {
    SLUICE_TRY(const auto read, store.reader.read(partition.ref, {.from = next}));
    if (read.next <= next) break;
    for (const client::LogRecord& stored : read.records) settled.add(std::exchange(next, stored.offset.next()), stored.offset);
    settled.add(next, read.next);
    seen += read.records.size();
    next = settled.next_missing(read.next);
  }
  return settled.count_missing(partition);
}

}  // namespace sluice::pipeline
