// SPDX-License-Identifier: Apache-2.0
#include "core/partition/producer_table.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

// A batch that is further behind counts as ahead, because sequences wrap.
constexpr std::uint64_t kDuplicateDistanceMax = 1U << 30;

std::unexpected<Error> malformed_producers() {
  return fail(Errc::kMalformed, "partition checkpoint: the producer table is corrupt or truncated");
}

Result<ProducerTable::Producer> decode_kafka_producer(ByteReader& reader) {
  ProducerTable::Producer producer{.epoch = reader.get<std::int16_t>().value_or(0),
                                   .records = reader.get<std::uint64_t>().value_or(0),
                                   .last_op = Op(reader.get<std::uint64_t>().value_or(0)),
                                   .last_time = TimestampUs(reader.get<std::int64_t>().value_or(0))};
  const std::size_t batches = reader.get<std::uint8_t>().value_or(0);
  if (batches == 0 || batches > kBatchesPerProducer || producer.epoch < 0) return malformed_producers();
  for (std::size_t i = 0; i < batches; ++i) {
    const ProducerTable::Batch batch{.first = reader.get<std::int32_t>().value_or(0),
                                     .count = reader.get<std::uint32_t>().value_or(0),
                                     .base_offset = Offset(reader.get<std::uint64_t>().value_or(0))};
    if (reader.failed() || batch.first < 0 || batch.count == 0) return malformed_producers();
    producer.batches.push_back(batch);
  }
  return producer;
}

}  // namespace

Result<void> check_follows(entry::ProducerSequence batch, std::int16_t epoch, std::int32_t next) {
  if (batch.epoch < epoch) return fail(Errc::kFenced, fmt::format("producer {} sent epoch {}, but is at {}", batch.id, batch.epoch, epoch));
  const std::int32_t expected = batch.epoch > epoch ? 0 : next;
  if (batch.first == expected) return {};
  return fail(Errc::kOutOfSequence, fmt::format("producer {} sent sequence {}; the next one is {}", batch.id, batch.first, expected));
}

const ProducerTable::Producer* ProducerTable::find(std::int64_t id) const {
  const auto found = producers_.find(id);
  return found == producers_.end() ? nullptr : &found->second;
}

Result<std::optional<Offset>> ProducerTable::find_duplicate(entry::ProducerSequence batch, std::uint32_t count) const {
  const Producer* producer = find(batch.id);
  if (producer == nullptr || producer->epoch != batch.epoch) return std::nullopt;
  for (const Batch& known : producer->batches) {
    if (known.first == batch.first && known.count == count) return known.base_offset;
  }
  const std::uint32_t behind = static_cast<std::uint32_t>(producer->next() - batch.first) & INT32_MAX;
  if (behind < count || behind > std::min(producer->records, kDuplicateDistanceMax)) return std::nullopt;
  return fail(Errc::kDuplicateNoResult, fmt::format("producer {} sent sequence {} again", batch.id, batch.first));
}

bool ProducerTable::oldest_is_idle(TimestampUs now, std::int64_t idle_us) const {
  if (by_last_op_.empty()) return false;
  std::int64_t idle = 0;
  return !__builtin_sub_overflow(now.value(), producers_.at(by_last_op_.begin()->second).last_time.value(), &idle) && idle > idle_us;
}

bool ProducerTable::has_capacity(TimestampUs now) const {
  return size() < kProducersMax || oldest_is_idle(now, kProducerRetryUs);
}

void ProducerTable::record(const entry::EntryHeader& entry, bool pinned) {
  const entry::ProducerSequence batch = entry.producer();
  Producer& producer = producers_[batch.id];
  by_last_op_.erase(producer.last_op);
  if (producer.batches.empty() || producer.epoch != batch.epoch || producer.next() != batch.first) producer = {.epoch = batch.epoch};
  if (producer.batches.size() == kBatchesPerProducer) producer.batches.erase(producer.batches.begin());
  producer.batches.push_back({batch.first, entry.message_count, entry.base_offset});
  producer.records += entry.message_count;
  producer.last_op = entry.op;
  producer.last_time = entry.base_timestamp;
  if (!pinned) by_last_op_.emplace(entry.op, batch.id);
  while ((size() > kProducersMax && !by_last_op_.empty()) ||
         (size() > kProducersAlwaysKept && oldest_is_idle(entry.base_timestamp, kProducerIdleUs))) {
    producers_.erase(by_last_op_.begin()->second);
    by_last_op_.erase(by_last_op_.begin());
  }
}

void ProducerTable::set_pinned(std::int64_t id, bool pinned) {
  const Producer* producer = find(id);
  if (producer == nullptr) return;
  if (pinned) {
    by_last_op_.erase(producer->last_op);
  } else {
    by_last_op_.emplace(producer->last_op, id);
  }
}

void ProducerTable::encode(ByteWriter& writer) const {
  writer.put(narrow<std::uint32_t>(size()));
  for (const auto& [id, producer] : producers_) {
    writer.put(id);
    writer.put(producer.epoch);
    writer.put(producer.records);
    writer.put(producer.last_op.value());
    writer.put(producer.last_time.value());
    writer.put(narrow<std::uint8_t>(producer.batches.size()));
    for (const Batch& batch : producer.batches) {
      writer.put(batch.first);
      writer.put(batch.count);
      writer.put(batch.base_offset.value());
    }
  }
}

Result<ProducerTable> ProducerTable::decode(ByteReader& reader) {
  const auto count = reader.get<std::uint32_t>();
  if (!count) return malformed_producers();  // pinned producers can exceed kProducersMax
  ProducerTable table;
  std::int64_t previous = -1;
  for (std::uint32_t i = 0; i < *count; ++i) {
    const std::int64_t id = reader.get<std::int64_t>().value_or(-1);
    SLUICE_TRY(Producer producer, decode_kafka_producer(reader));
    if (id <= previous || producer.last_op == Op(0) || !table.by_last_op_.emplace(producer.last_op, id).second)
      return malformed_producers();
    table.producers_.emplace(id, std::move(producer));
    previous = id;
  }
  return table;
}

}  // namespace sluice::partition
