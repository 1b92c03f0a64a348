// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/sink/lane.hpp"
#include "runtime/pipeline/sink/sink_session.hpp"

namespace sluice::pipeline {

inline constexpr std::uint64_t kReadBytesMin = 64ULL << 10;  // of one read, however many partitions share the read-ahead budget
inline constexpr std::chrono::milliseconds kReadWaitMax{1000};

// Where redriven dead letters came from, by their offset in the dead-letter topic.
using RedriveOrigins = std::map<Offset, DeadLetterReason>;

// Keeps the lane of one partition filled, with at most one read in flight. Worker thread only.
class PartitionReader {
 public:
  // With `redrive_end`, the partition holds dead letters: the reader unwraps them, skips `replaced` and stops at that offset.
  PartitionReader(SinkSession& session, const plugin::Assignment& assignment, Lane& lane, Offset log_end, std::optional<Offset> redrive_end,
                  std::set<Offset> replaced)
      : session_(session),
        assignment_(assignment),
        lane_(lane),
        retry_(session.context().retries.connector),
        high_watermark_(log_end),
        redrive_end_(redrive_end),
        replaced_(std::move(replaced)) {}

  // Starts a read, unless the lane holds a full batch or `bytes_max`. An empty partition answers after `wait_max`.
  void read_ahead(Instant now, std::uint64_t bytes_max, std::chrono::milliseconds wait_max);
  // Whether the last read ended with a mixed block that the sink takes.
  [[nodiscard]] bool reads_mixed_blocks() const { return reads_mixed_blocks_; }
  // Discards the read in flight.
  void stop() { stopped_ = true; }
  // Follows Lane::rewind. The next read does not wait for the one in flight.
  void rewind();
  // Drops what is remembered about records that are now committed.
  void release_committed();

  [[nodiscard]] bool reading() const { return reading_; }
  [[nodiscard]] bool is_redrive() const { return redrive_end_.has_value(); }
  [[nodiscard]] bool at_end() const { return lane_.read_next() >= redrive_end_.value_or(high_watermark_); }
  // Asks the log, because at_end() knows only the high watermark of the last read. False if the log does not respond.
  [[nodiscard]] bool log_has_more() const;
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }
  // The timestamp of the first record of the oldest read that is not fully committed.
  [[nodiscard]] std::optional<TimestampUs> oldest_at() const {
    return arrivals_.empty() ? std::nullopt : std::optional(arrivals_.front().second);
  }
  [[nodiscard]] const RedriveOrigins& origins() const { return origins_; }
  [[nodiscard]] const RetrySchedule& retry() const { return retry_; }

 private:
  void on_read(Result<client::UndecodedRead> found);
  [[nodiscard]] bool wants_records(Instant now, std::uint64_t bytes_max) const;
  // Passes the next rows of `blocks_` through the transforms. Returns false if that made no progress.
  [[nodiscard]] bool expand_for_transforms(std::uint64_t bytes_max);
  void add_to_lane(client::ReadResult result);
  void on_read_failed(const Error& error);
  // Whether a topic that a pattern matched has been deleted after the sink committed all that it had read.
  [[nodiscard]] bool is_finished_and_deleted() const;
  // Shortens `result` if its output is too large to hold. The rest is read again.
  [[nodiscard]] Result<std::vector<SharedOutputs>> apply_transforms(client::ReadResult& result);
  [[nodiscard]] client::ReadResult unwrap_dead_letters(client::ReadResult result, Offset end);

  SinkSession& session_;
  const plugin::Assignment& assignment_;
  Lane& lane_;
  RetrySchedule retry_;
  Offset high_watermark_;
  std::optional<Offset> redrive_end_;
  std::set<Offset> replaced_;
  RedriveOrigins origins_;
  std::optional<std::uint64_t> transform_scope_;
  std::deque<client::LogBlock> blocks_;                  // read but not transformed yet; they start at the lane's read position
  std::deque<std::pair<Offset, TimestampUs>> arrivals_;  // first offset and timestamp of each read that is not fully committed
  std::uint64_t record_bytes_mean_ = 256;                // of recent reads
  std::uint64_t rewinds_ = 0;
  bool reads_mixed_blocks_ = false;
  bool reads_blocks_ = false;  // the last read returned blocks, and the sink takes them
  bool reading_ = false;
  bool stopped_ = false;
};

}  // namespace sluice::pipeline
