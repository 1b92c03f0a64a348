// SPDX-License-Identifier: Apache-2.0
// Row blocks in a lane. A block stays queued until the sink accepts its rows or they are expanded, so only records are ever retried.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <sluice/blocks/mixed.hpp>

#include "runtime/pipeline/sink/lane.hpp"

namespace sluice::pipeline {
namespace {

// Entering a block costs time in proportion to its size, so that must not happen every few rows.
constexpr std::uint64_t kBlockStepRowsMin = 256;

bool is_mixed_block(const client::LogBlock& block) {
  return blocks::is_mixed(as_text(block.bytes()));
}

}  // namespace

bool LaneOptions::takes(const client::LogBlock& block) const {
  return takes_blocks && (takes_mixed_blocks || !is_mixed_block(block));
}

Result<void> Lane::add_blocks(const client::ReadResult& result, Instant now) {
  Offset at = progress_.read_next();
  for (const client::LogBlock& block : result.blocks) {
    if (block.offset != at) return fail(sluice::Errc::kInternal, fmt::format("a read returned a block at {}, not at {}", block.offset, at));
    at = block.next_offset();
  }
  for (client::LogBlock block : result.blocks) {
    for (; block.rows > 0 && block.offset < resume_next_; block.drop_front(1))
      progress_.extend(block.offset.next(), resumed_status(block.offset, nullptr));
    if (block.rows == 0) continue;
    progress_.extend(block.next_offset(), Fate::kPending);
    fresh_records_ += block.rows;
    fresh_bytes_ += block.bytes().size();
    fresh_.push_back({.result = nullptr, .arrived = now, .block = std::move(block)});
  }
  return {};
}

bool Lane::can_offer_block() const {
  return waiting_.empty() && !fresh_.empty() && fresh_.front().block && options_.takes(*fresh_.front().block) &&
         fresh_.front().block->offset >= declined_end_;
}

bool Lane::take_blocks(Instant now, std::uint64_t rows_max, LaneBatch& batch) {
  if (lingers(now)) return false;
  const config::BatchingConfig& limits = options_.batching;
  // A sink that can repeat a batch after a crash keeps the default limit too.
  const bool may_grow = limits.records_is_default && !options_.commit_before_next;
  rows_max = std::min(rows_max, may_grow ? limits.unacked_records_max - unacked_records() : limits.records_max);
  for (const Fresh& fresh : fresh_) {
    if (!fresh.block || rows_max == 0 || is_mixed_block(*fresh.block) != is_mixed_block(*fresh_.front().block)) break;
    client::LogBlock block = *fresh.block;
    batch.bytes += block.bytes().size();
    if (!batch.blocks.empty() && (block.offset != batch.blocks.back().next_offset() || batch.bytes > limits.bytes_max)) break;
    if (batch.bytes > limits.bytes_max)
      rows_max = std::clamp<std::uint64_t>(block.rows * limits.bytes_max / std::max(block.record_bytes(), batch.bytes), 1, rows_max);
    block.rows = static_cast<std::uint32_t>(std::min<std::uint64_t>(block.rows, rows_max));
    rows_max -= block.rows;
    batch.blocks.push_back(std::move(block));
  }
  return true;
}

void Lane::drop_block_rows(std::uint32_t rows) {
  client::LogBlock& block = *fresh_.front().block;
  block.drop_front(rows);
  if (block.rows > 0) return;
  fresh_bytes_ -= block.bytes().size();
  fresh_.pop_front();
}

void Lane::expand_block(std::uint64_t rows_max, std::uint64_t bytes_max) {
  client::LogBlock part = *fresh_.front().block;
  const Instant arrived = fresh_.front().arrived;
  rows_max = std::max(rows_max, kBlockStepRowsMin);
  if (part.offset < declined_end_) rows_max = std::min(rows_max, declined_end_ - part.offset);
  part.rows = static_cast<std::uint32_t>(std::min<std::uint64_t>(part.rows, rows_max));
  auto result = std::make_shared<client::ReadResult>();
  result->records.reserve(part.rows);
  result->owner = part.expand(bytes_max, result->records);
  // A record that is left over from the batch would keep the whole buffer alive.
  std::uint64_t bytes = 0;
  for (const client::LogRecord& record : result->records) bytes += record_bytes(record.record);
  if (bytes > bytes_max && result->records.size() > 1) {
    bytes -= record_bytes(result->records.back().record);
    result->records.pop_back();
  }
  fresh_bytes_ += bytes;
  drop_block_rows(narrow<std::uint32_t>(result->records.size()));
  fresh_.push_front({std::move(result), 0, arrived});
}

LaneVerdict Lane::wrote_blocks(const LaneBatch& batch, const plugin::WriteReport& report, OutcomeWindow& window) {
  LaneVerdict verdict;
  const Offset first = batch.blocks.front().offset;
  for (client::LogBlock block : batch.blocks) {
    if (block.offset >= report.accepted_next) break;
    block.rows = narrow<std::uint32_t>(std::min(block.next_offset(), report.accepted_next) - block.offset);
    verdict.taken_bytes += block.record_bytes();
    unacked_bytes_ += std::min<std::uint64_t>(block.record_bytes(), block.bytes().size());
    drop_block_rows(block.rows);
  }
  verdict.taken = report.accepted_next - first;
  fresh_records_ -= verdict.taken;
  if (verdict.taken > 0) progress_.settle(first, report.accepted_next, Fate::kAccepted);
  if (!options_.counts_accepted_rows) uncounted_rows_ += verdict.taken;
  window.delivered(verdict.taken);
  durable(report.durable_next);

  // After a failed call the rows also come as records, in case that the failure is peculiar to blocks.
  const std::uint64_t untaken = batch.blocks.back().next_offset() - report.accepted_next;
  const bool is_stalling = untaken > 0 && verdict.taken < kBlockStepRowsMin;
  const std::uint64_t declined =
      std::max<std::uint64_t>(report.declined_rows, is_stalling ? std::max<std::uint64_t>(declined_rows_min_, 1) : 0);
  declined_rows_min_ = is_stalling ? std::clamp<std::uint64_t>(2 * declined_rows_min_, 1, UINT16_MAX) : 0;
  declined_end_ = report.accepted_next + (report.failure ? untaken : std::min(untaken, declined));
  if (report.failure) call_failed(*report.failure, untaken, verdict);
  return verdict;
}

}  // namespace sluice::pipeline
