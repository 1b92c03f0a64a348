// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/lane.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "runtime/transform/events/event_rule.hpp"

namespace sluice::pipeline {

namespace {

// A record of its own: it must not keep the whole read alive for as long as it waits.
struct CopiedRecord {
  Record record;
  client::LogRecord log;

  explicit CopiedRecord(const client::LogRecord& from)
      : record(Record::copy_of(from.record)), log{from.offset, from.timestamp, record.view()} {}
};

bool same_key(const client::LogRecord& a, const client::LogRecord& b) {
  if (a.record.key.has_value() != b.record.key.has_value()) return false;
  return !a.record.key || std::ranges::equal(*a.record.key, *b.record.key);
}

std::size_t part_count(const SharedOutputs& outputs) {
  return outputs ? outputs->parts.size() : 1;
}

std::uint64_t sent_bytes(const client::LogRecord& record, const SharedOutputs& outputs) {
  return outputs ? outputs->bytes : record_bytes(record.record);
}

}  // namespace

std::uint64_t record_bytes(const RecordView& record) {
  return (record.key ? record.key->size() : 0) + (record.payload ? record.payload->size() : 0) + record.headers.encoded().size();
}

void LaneBatch::clear() {
  items.clear();
  owners.clear();
  outputs.clear();
  item_of_part.clear();
  blocks.clear();
  bytes = 0;
  attempt = 1;
  offered_before = false;
}

Lane::Lane(const LaneOptions& options, PartitionProgress progress, Offset resume_next, std::set<Offset> buried)
    : options_(options),
      progress_(std::move(progress)),
      resume_next_(resume_next),
      buried_(std::move(buried)),
      durable_reported_(resume_next) {
  SLUICE_ASSERT(resume_next >= progress_.committed_next(), "resume {} committed {}", resume_next, progress_.committed_next());
}

Result<void> Lane::add(std::shared_ptr<const client::ReadResult> result, Instant now, Fate hole, std::vector<SharedOutputs> outputs) {
  if (!result->blocks.empty()) return add_blocks(*result, now);
  const auto& records = result->records;
  const Offset from = progress_.read_next();
  Offset at = from;
  std::uint64_t missing = 0;
  for (const client::LogRecord& record : records) {
    if (record.offset < at || record.offset >= result->next) {
      return fail(sluice::Errc::kInternal,
                  fmt::format("a read from {} to {} returned offset {} after {}", from, result->next, record.offset, at));
    }
    missing += record.offset - at;
    at = record.offset.next();
  }
  if (result->next < at)
    return fail(sluice::Errc::kInternal, fmt::format("a read from {} ends at {}, before its records", from, result->next));
  missing += result->next - at;
  if (missing != result->gap_offsets) {
    return fail(sluice::Errc::kInternal, fmt::format("a read from {} to {} misses {} offsets, but gaps explain {}", from, result->next,
                                                     missing, result->gap_offsets));
  }
  Fresh fresh{std::move(result), 0, now, std::move(outputs)};
  std::size_t index = 0;
  for (const client::LogRecord& record : fresh.result->records) {
    const SharedOutputs transformed = fresh.outputs_at(index++);
    progress_.extend(record.offset, hole);
    if (record.offset < resume_next_) {
      progress_.extend(record.offset.next(), resumed_status(record.offset, transformed));
      ++fresh.next;
      continue;
    }
    progress_.extend(record.offset.next(), Fate::kPending);
    fresh_bytes_ += held_bytes(record, transformed);
    ++fresh_records_;
  }
  progress_.extend(fresh.result->next, hole);
  if (fresh.next < fresh.result->records.size()) fresh_.push_back(std::move(fresh));
  return {};
}

std::uint64_t Lane::expire(Offset earliest, std::uint64_t records_max) {
  if (earliest <= progress_.read_next()) return 0;
  const std::uint64_t gone = std::min(earliest - progress_.read_next(), records_max);
  progress_.extend(earliest - gone, Fate::kGap);
  progress_.extend(earliest, Fate::kExpired);
  return gone;
}

Lane::Waiting Lane::copied(const client::LogRecord& record, SharedOutputs outputs) {
  auto copy = std::make_shared<const CopiedRecord>(record);
  return {&copy->log, copy, {}, std::move(outputs)};
}

bool Lane::key_waits(const client::LogRecord& record) const {
  return std::ranges::any_of(waiting_, [&](const Waiting& w) { return w.record->offset < record.offset && same_key(*w.record, record); });
}

bool Lane::lingers(Instant now) const {
  if (options_.batching.linger.count() == 0) return false;
  return fresh_records_ < options_.batching.records_max && fresh_bytes_ < options_.batching.bytes_max &&
         now < fresh_.front().arrived + options_.batching.linger;
}

bool Lane::take(Instant now, std::uint64_t records_max, LaneBatch& batch) {
  batch.clear();
  if (records_max == 0 || !doomed_.empty() || must_flush()) return false;
  if (isolated_ && flying_records_ > 0) return false;
  if (options_.commit_before_next && (commit_ || progress_.committable())) return false;
  if (order_broken_ || flying_records_ >= options_.batching.unacked_records_max || flying_bytes_ >= options_.batching.unacked_bytes_max) {
    return false;
  }
  if (can_offer_block()) return take_blocks(now, records_max, batch);
  records_max =
      std::min({records_max, std::uint64_t{options_.batching.records_max}, options_.batching.unacked_records_max - flying_records_});
  if (take_waiting(now, records_max, batch)) return true;
  if (options_.ordering == config::Ordering::kPartition && !waiting_.empty()) return false;
  if (waiting_.size() >= kWaitingRecordsMax || waiting_bytes_ >= options_.batching.unacked_bytes_max) return false;
  return take_fresh(now, records_max, batch);
}

bool Lane::take_waiting(Instant now, std::uint64_t records_max, LaneBatch& batch) {
  const bool in_order = options_.ordering == config::Ordering::kPartition;
  for (const Waiting& waiting : waiting_) {
    if (batch.items.size() >= records_max || batch.bytes >= options_.batching.bytes_max) break;
    if (must_go_alone(batch, waiting.record->offset)) break;
    if (!waiting.retry.due(now)) {
      if (in_order) break;
      continue;
    }
    if (options_.ordering == config::Ordering::kKey && key_waits(*waiting.record)) continue;
    const std::uint64_t bytes = sent_bytes(*waiting.record, waiting.outputs);
    if (!batch.items.empty() && batch.parts() + part_count(waiting.outputs) > records_max) break;
    if (!batch.items.empty() && batch.bytes + bytes > options_.batching.bytes_max) break;
    batch.push({waiting.record, narrow<std::uint32_t>(batch.owners.size())}, waiting.outputs);
    batch.owners.push_back(waiting.owner);
    batch.bytes += bytes;
    batch.attempt = std::max(batch.attempt, waiting.retry.attempts() + 1);
  }
  batch.offered_before = !batch.items.empty();
  return batch.offered_before;
}

bool Lane::take_fresh(Instant now, std::uint64_t records_max, LaneBatch& batch) {
  if (fresh_.empty() || lingers(now)) return false;
  const bool by_key = options_.ordering == config::Ordering::kKey;
  bool full = false;
  while (!fresh_.empty() && !full) {
    if (fresh_.front().block) {
      const std::uint64_t bytes_left = options_.batching.bytes_max - std::min(options_.batching.bytes_max, batch.bytes);
      if (can_offer_block() || batch.parts() >= records_max || (bytes_left == 0 && !batch.items.empty())) break;
      expand_block(records_max - batch.parts(), bytes_left);
    }
    Fresh& front = fresh_.front();
    const auto& records = front.result->records;
    const auto owner = narrow<std::uint32_t>(batch.owners.size());
    batch.owners.push_back(front.result);
    for (; front.next < records.size(); ++front.next) {
      const client::LogRecord& record = records[front.next];
      const SharedOutputs outputs = front.outputs_at(front.next);
      const std::uint64_t bytes = sent_bytes(record, outputs);
      const bool fits = batch.parts() + part_count(outputs) <= records_max && batch.bytes + bytes <= options_.batching.bytes_max;
      // A sink's own position must not pass a failed record before its dead letter is stored.
      full = (!batch.items.empty() && !fits) || (outputs && outputs->failure) || must_go_alone(batch, record.offset);
      if (full) break;
      --fresh_records_;
      fresh_bytes_ -= held_bytes(record, outputs);
      if ((outputs && outputs->filtered()) || (options_.skips_blank_lines && transform::is_blank_text(record.record))) {
        settle_filtered(record.offset);
        continue;
      }
      if (by_key && !waiting_.empty() && key_waits(record)) {
        wait(copied(record, outputs));
        continue;
      }
      batch.push({&record, owner}, outputs);
      batch.bytes += bytes;
    }
    if (front.next == records.size()) fresh_.pop_front();
  }
  return !batch.items.empty();
}

std::optional<Instant> Lane::next_at(Instant now) const {
  std::optional<Instant> at;
  const auto consider = [&](Instant candidate) { at = at ? std::min(*at, candidate) : candidate; };
  for (const Waiting& waiting : waiting_) {
    // One that never failed goes at once, or behind one that did.
    if (waiting.retry.attempts() > 0) consider(waiting.retry.due_at());
    if (options_.ordering == config::Ordering::kPartition) break;
  }
  if (!fresh_.empty() && lingers(now)) consider(fresh_.front().arrived + options_.batching.linger);
  return at;
}

bool Lane::must_flush() const {
  return late_accepts_ || unacked_records() >= options_.batching.unacked_records_max ||
         ((isolated_ || unacked_bytes_ >= options_.batching.unacked_bytes_max) && unflushed());
}

void Lane::durable(Offset durable_next) {
  durable_reported_ = std::max(durable_reported_, durable_next);
  if (late_accepts_) return;
  progress_.make_durable(durable_reported_);
  uncounted_rows_ = std::min(uncounted_rows_, progress_.count(Fate::kAccepted));
  if (!unflushed()) unacked_bytes_ = 0;
}

void Lane::flushed() {
  late_accepts_ = false;
  progress_.make_durable(progress_.read_next());
  unacked_bytes_ = uncounted_rows_ = 0;
}

bool Lane::rewind() {
  if (!options_.own_positions || !doomed_.empty() || !progress_.rewind()) return false;
  fresh_.clear();
  waiting_.clear();
  fresh_records_ = fresh_bytes_ = waiting_bytes_ = unacked_bytes_ = uncounted_rows_ = declined_rows_min_ = 0;
  declined_end_ = Offset();
  late_accepts_ = false;
  return true;
}

void Lane::buried(std::size_t count) {
  SLUICE_ASSERT(count <= doomed_.size(), "buried {} of {}", count, doomed_.size());
  for (std::size_t i = 0; i < count; ++i) {
    const Offset offset = doomed_.front().record->offset;
    progress_.settle(offset, offset.next(), Fate::kDeadLettered);
    doomed_.pop_front();
  }
}

std::optional<PartitionProgress::Commit> Lane::begin_commit() {
  if (commit_) return std::nullopt;
  commit_ = progress_.committable();
  return commit_;
}

void Lane::commit_succeeded() {
  SLUICE_ASSERT(commit_.has_value(), "no commit in flight");
  progress_.committed(*commit_);
  commit_.reset();
}

std::optional<Lane::Holdup> Lane::holdup() const {
  for (const Waiting& waiting : waiting_) {
    if (waiting.retry.attempts() > 0) return Holdup{waiting.retry.attempts(), waiting.retry.due_at()};
  }
  return std::nullopt;
}

}  // namespace sluice::pipeline
