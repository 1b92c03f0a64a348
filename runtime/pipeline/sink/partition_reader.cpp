// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/partition_reader.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <sluice/blocks/mixed.hpp>

#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/partition_claim.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::pipeline {

namespace {

// A read takes several small batches at once, and no more bytes than its records are likely to have: what is read and not returned is read
// again.
constexpr std::uint32_t kReadRecordsMin = 4000;
constexpr std::uint64_t kRecordOverheadBytes = 64;  // a record in the log, beside key, payload and headers

}  // namespace

bool PartitionReader::wants_records(Instant now, std::uint64_t bytes_max) const {
  if (reading_ || stopped_ || retry_.waiting(now) || lane_.queued_bytes() >= bytes_max) return false;
  return reads_blocks_ || lane_.fresh_records() < lane_.options().batching.records_max;
}

bool PartitionReader::log_has_more() const {
  if (redrive_end_) return !at_end();
  const auto topic = session_.store().topics.describe_topic(assignment_.topic);
  return topic && std::ranges::any_of(topic->partitions, [&](const client::PartitionInfo& partition) {
           return partition.ref == assignment_.ref && partition.stable_offset() > lane_.read_next();
         });
}

bool PartitionReader::expand_for_transforms(std::uint64_t bytes_max) {
  client::LogBlock part = blocks_.front();
  part.rows = std::min(part.rows, kReadRecordsMin);
  client::ReadResult result;
  result.records.reserve(part.rows);
  result.owner = part.expand(bytes_max, result.records);
  result.next = part.offset + result.records.size();
  add_to_lane(std::move(result));
  blocks_.front().drop_front(narrow<std::uint32_t>(lane_.read_next() - part.offset));
  if (blocks_.front().rows == 0) blocks_.pop_front();
  return lane_.read_next() > part.offset;
}

void PartitionReader::read_ahead(Instant now, std::uint64_t bytes_max, std::chrono::milliseconds wait_max) {
  while (!blocks_.empty()) {
    if (!wants_records(now, bytes_max) || session_.ending() || !expand_for_transforms(bytes_max)) return;
  }
  if (!wants_records(now, bytes_max)) return;
  const std::uint32_t batch_records = lane_.options().batching.records_max;
  if (redrive_end_ && lane_.read_next() >= *redrive_end_) return;
  reading_ = true;
  const std::uint64_t wanted_bytes = std::max(batch_records, kReadRecordsMin) * (record_bytes_mean_ + kRecordOverheadBytes);
  client::ReadRequest request{
      .from = lane_.read_next(),
      .records_max = std::max(batch_records, kReadRecordsMin),
      .bytes_max = reads_blocks_ ? bytes_max : std::clamp(wanted_bytes, std::min(kReadBytesMin, bytes_max), bytes_max),
      .wait_max = retry_.attempts() > 0 ? kReadWaitMax : wait_max,
      .whole_entries = session_.transformer() == nullptr && !redrive_end_,
      .row_blocks = !redrive_end_};
  if (redrive_end_) request.records_max = narrow<std::uint32_t>(std::min<std::uint64_t>(request.records_max, *redrive_end_ - request.from));
  const auto handle = [this, rewinds = rewinds_](Result<client::UndecodedRead> found) {
    if (rewinds == rewinds_) on_read(std::move(found));
  };
  session_.store().reader.read_async(assignment_.ref, request, session_.on_worker<client::UndecodedRead>(handle));
}

void PartitionReader::rewind() {
  ++rewinds_;
  reading_ = false;
  blocks_.clear();
  while (!arrivals_.empty() && arrivals_.back().first >= lane_.read_next()) arrivals_.pop_back();
}

void PartitionReader::on_read(Result<client::UndecodedRead> found) {
  reading_ = false;
  if (stopped_ || session_.ending()) return;
  if (!found) return on_read_failed(found.error());
  Result<client::ReadResult> result = (*found)();
  if (!result) return on_read_failed(result.error());
  high_watermark_ = std::max(high_watermark_, result->high_watermark);
  if (result->next == lane_.read_next()) return retry_.succeeded();
  if (session_.transformer() != nullptr && !result->blocks.empty()) return blocks_.assign(result->blocks.begin(), result->blocks.end());
  add_to_lane(*std::move(result));
}

void PartitionReader::add_to_lane(client::ReadResult result) {
  const Offset from = lane_.read_next();
  if (redrive_end_) result = unwrap_dead_letters(std::move(result), *redrive_end_);
  auto outputs = apply_transforms(result);
  if (!outputs) return session_.store_failed(retry_, outputs.error());
  retry_.succeeded();
  std::uint64_t bytes = 0;
  for (const client::LogRecord& record : result.records) bytes += record_bytes(record.record);
  if (!result.records.empty()) record_bytes_mean_ = (record_bytes_mean_ + bytes / result.records.size()) / 2;
  if (!result.records.empty()) arrivals_.emplace_back(from, result.records.front().timestamp);
  for (const client::LogBlock& block : result.blocks) bytes += block.record_bytes();
  if (!result.blocks.empty()) arrivals_.emplace_back(from, result.blocks.front().timestamp);
  reads_blocks_ = !result.blocks.empty() && lane_.options().takes(result.blocks.back());
  reads_mixed_blocks_ = reads_blocks_ && blocks::is_mixed(as_text(result.blocks.back().bytes()));
  const auto added = lane_.add(std::make_shared<const client::ReadResult>(std::move(result)), session_.now(),
                               redrive_end_ ? Fate::kSkipped : Fate::kGap, *std::move(outputs));
  if (!added) return session_.fail(to_outcome(added.error()), /*restartable=*/true);
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) { status.bytes_in += bytes; });
}

Result<std::vector<SharedOutputs>> PartitionReader::apply_transforms(client::ReadResult& result) {
  if (session_.transformer() == nullptr) return {};
  std::vector<RecordView> records;
  std::vector<std::string_view> streams;
  std::vector<std::string_view> topics;
  std::vector<transform::RecordPlace> places;
  std::vector<TimestampUs> stored_at;
  for (const client::LogRecord& stored : result.records) {
    records.push_back(stored.record);
    stored_at.push_back(stored.timestamp);
    const Coordinates* const origin = redrive_end_ ? &origins_.at(stored.offset).source : nullptr;
    const client::TopicName& topic = origin != nullptr ? origin->topic : assignment_.topic;
    streams.emplace_back(topic.stream);
    topics.emplace_back(topic.topic);
    places.push_back({(origin != nullptr ? origin->partition : assignment_.partition).value(),
                      (origin != nullptr ? origin->offset : stored.offset).value()});
  }
  // A dead letter that fails again returns at a later offset, so retried dead letters have no scope.
  if (!transform_scope_ && !redrive_end_) transform_scope_ = session_.transformer()->new_scope();
  SLUICE_TRY(auto outputs, session_.transformer()->run({records, streams, topics, stored_at, places}, transform_scope_));
  if (outputs.size() < records.size()) {
    result.next = result.records[outputs.size()].offset;
    result.records.resize(outputs.size());
    result.gap_offsets = result.next - lane_.read_next() - outputs.size();
  }
  return outputs;
}

bool PartitionReader::is_finished_and_deleted() const {
  if (redrive_end_ || !at_end() || !lane_.progress().drained()) return false;
  return is_deleted_match(session_, assignment_.topic, assignment_.incarnation);
}

void PartitionReader::on_read_failed(const Error& error) {
  // PatternWatch ends the session.
  if (partition_is_gone(error) && is_finished_and_deleted()) return stop();
  if (error.is(client::Errc::kOutOfRange)) {
    const auto earliest = earliest_of(error);
    const Offset from = lane_.read_next();
    const std::uint64_t missed = number_of(error, "records").value_or(UINT64_MAX);
    // A redrive takes what is left of the dead letters: that some are gone is no reason to stop the connector.
    if (earliest && *earliest > from && (redrive_end_ || session_.config().out_of_range_to_earliest)) {
      const std::uint64_t gone = lane_.expire(std::min(*earliest, redrive_end_.value_or(*earliest)), missed);
      session_.log().warn("{} records of partition {} of {} were removed by retention before they were read; continuing at offset {}", gone,
                          assignment_.partition, client::to_string(assignment_.topic), *earliest);
      return;
    }
    plugin::Outcome outcome = to_outcome(error);
    outcome.outcome_class = plugin::OutcomeClass::kPermanent;
    if (earliest && *earliest > from) {
      outcome.text = fmt::format(
          "{} records of partition {} of {} were removed by retention before they were read: the next offset is {}, the earliest left is "
          "{}",
          std::min(*earliest - from, missed), assignment_.partition, client::to_string(assignment_.topic), from, *earliest);
      outcome.hint =
          "Set on_out_of_range = \"earliest\" to continue and count them as expired. A mirror then lacks these changes: run `sluice "
          "connector snapshot SOURCE TABLE...` for its tables in this topic.";
    }
    return session_.fail(std::move(outcome), /*restartable=*/false);
  }
  session_.store_failed(retry_, error);
}

client::ReadResult PartitionReader::unwrap_dead_letters(client::ReadResult result, Offset end) {
  // What cannot be redriven stays where it is; here it is a hole, which counts as skipped.
  std::vector<client::LogRecord> kept;
  kept.reserve(result.records.size());
  result.next = std::min(result.next, end);
  result.gap_offsets = result.next - lane_.read_next();
  for (client::LogRecord& stored : result.records) {
    if (stored.offset >= end) break;
    if (replaced_.contains(stored.offset)) continue;
    auto letter = decode_dead_letter(stored.record);
    if (!letter || !letter->cuts.empty()) {
      session_.log().warn("the dead letter at offset {} is not retried: {}", stored.offset,
                          letter ? "it was truncated" : letter.error().message());
      continue;
    }
    origins_.insert_or_assign(stored.offset, std::move(letter->reason));
    stored.record = letter->record;
    kept.push_back(stored);
    --result.gap_offsets;
  }
  result.records = std::move(kept);
  return result;
}

void PartitionReader::release_committed() {
  const Offset committed = lane_.progress().committed_next();
  while (arrivals_.size() > 1 && arrivals_[1].first <= committed) arrivals_.pop_front();
  if (lane_.progress().drained()) arrivals_.clear();
  origins_.erase(origins_.begin(), origins_.lower_bound(committed));
}

}  // namespace sluice::pipeline
