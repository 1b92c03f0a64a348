// SPDX-License-Identifier: Apache-2.0
// The requests, replies and error codes of the client API.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/client/append_batch.hpp"
#include "core/client/topic.hpp"
#include "core/entry/record.hpp"
#include "core/partition/position.hpp"

namespace sluice::entry {
struct StoredBlock;
}

namespace sluice::client {

// What callers branch on. Each is the very code that the layer below reports (`error.is(client::Errc::kFenced)` and
// `error.is(partition::Errc::kFenced)` are the same question), so its name is that layer's: partition.fenced.
enum class Errc : std::uint8_t {
  kTopicExists,
  kTopicNotFound,
  kPartitionNotFound,     // the topic was deleted
  kPartitionRefused,      // recovery refused it; context cause=<code>
  kPartitionUnavailable,  // of kind retry: its files could not be opened so far; context cause=<code>
  kStandsStill,           // its replicas have lost something together, and it takes nothing more
  kOutOfRange,            // context earliest=<offset>, next=<offset>
  kFenced,
  kCommitBackwards,
  kAccountingMismatch,
  kStateSequence,
  kPartitionLimit,     // it keeps as many sources, or bytes of their states, as it may
  kOutOfSequence,      // a request number that is not the client's next one …
  kRequestReuse,       // … that was used for other records …
  kDuplicateNoResult,  // … that was carried out too long ago …
  kProducerUnknown,    // … or of a client that the partition does not know any more
  kStorageFull,
  kRecordTooLarge,
  kBatchTooLarge,
  kStateTooLarge,
  kBusy,           // of kind retry: the partition holds as much unacknowledged work, or as many waiting readers, as it may
  kFatal,          // the partition's device failed; the process is about to end
  kBufferFull,     // of kind retry: a producer holds as many bytes as it may
  kExceedsBuffer,  // more bytes in one send than a producer may hold at all
  kStopped,
};
[[nodiscard]] const ErrorInfo& error_info(Errc code);

// Answered exactly once, on the shard's thread or, if the call is refused at once, inside the call. It must not block and must not call
// a blocking function of Client; it may start other calls.
template <typename T>
using Completion = std::move_only_function<void(Result<T>)>;

using partition::Accounting;
using partition::ForgetSplit;
using partition::GroupPosition;
using partition::Isolation;
using partition::SourceState;
inline constexpr std::size_t kConnectorKeyMax = partition::kMemberNameMax;
inline constexpr std::size_t kSourceStateBytesMax = partition::kSourceStateBytesMax;

// A blocking call that has no answer by then fails with base.timeout; what it asked for may still happen.
inline constexpr std::chrono::seconds kOperationDeadline{30};

struct AppendResult {
  Offset base_offset;
  Offset next_offset;  // base_offset + number of records
};

struct ReadRequest {
  Offset from{};
  std::uint32_t records_max = 1000;       // at least 1
  std::uint64_t bytes_max = 4ULL << 20;   // of keys and payloads; at least one record is returned even if larger
  std::chrono::milliseconds wait_max{0};  // long poll: completes when a record is there, or empty after this
  // Checks the limits only between stored batches, so that a sequential reader decompresses each batch once. The result can exceed the
  // limits by one batch. Row blocks are still expanded only up to the limits.
  bool whole_entries = false;
  bool row_blocks = false;  // the result may have blocks instead of records; `records_max` does not limit them
  Isolation isolation = Isolation::kCommitted;
  bool forwards_kafka_batches = false;  // only for LeaderClient: fills LeaderRead::stored, for which `bytes_max` counts stored bytes
};

// A committed record as stored. Views point into `ReadResult::owner`.
struct LogRecord {
  Offset offset;
  TimestampUs timestamp;
  RecordView record;
};

// Committed rows of one block, with consecutive offsets. It keeps the block alive.
struct LogBlock {
  std::shared_ptr<const entry::StoredBlock> stored{};
  Offset offset{};  // of `first_row`
  TimestampUs timestamp{};
  std::uint32_t first_row = 0;
  std::uint32_t rows = 0;

  [[nodiscard]] Offset next_offset() const { return offset + rows; }
  [[nodiscard]] Bytes bytes() const;  // of the whole block
  [[nodiscard]] U128 first_id() const;
  // The rows' share of the block's expanded keys, payloads and headers.
  [[nodiscard]] std::uint64_t record_bytes() const;
  void drop_front(std::uint32_t count) {
    offset = offset + count;
    first_row += count;
    rows -= count;
  }
  // Appends the rows to `out`, up to and including the first that exceeds `bytes_max`. Returns the owner of their bytes.
  [[nodiscard]] std::shared_ptr<const void> expand(std::uint64_t bytes_max, std::vector<LogRecord>& out) const;
};

struct ReadResult {
  std::vector<LogRecord> records{};  // strictly ascending offsets
  std::uint64_t gap_offsets = 0;     // offsets in [from, next) that hold no record: a gap, a marker, aborted or compacted
  Offset next{};                     // where to go on: everything below was returned or is a gap
  Offset high_watermark{};           // one past the newest record that the isolation allowed at the time of the read
  std::shared_ptr<const void> owner{};
  // If `from` lies in the compacted part of the partition: where that part ends, and how many records it holds from `from` on.
  Offset compacted_end{};
  std::uint64_t compacted_records = 0;
  std::vector<LogBlock> blocks{};  // if there are any, they cover exactly [from, next)
};
// What a read found, as it is stored. To be called once, on the thread that wants the records: the shard's has others to serve.
using UndecodedRead = std::move_only_function<Result<ReadResult>()>;

// What begin_source() answers.
struct BegunSource {
  Epoch epoch{};                         // of the tenure that begins
  std::optional<SourceState> state{};    // the newest in this partition
  std::uint64_t forgotten_sequence = 0;  // the highest of a split that was forgotten here; a state without a past begins above it
};

// What a partition remembers of a source, without the bytes of its state.
struct SourceSummary {
  std::string name{};
  Epoch epoch{};
  std::uint64_t sequence = 0;  // of its state; 0: it has none here
  partition::ForgottenSplits forgotten{};
};
// Of all sources together. At most partition::kSourcesMax and kSourceStatesBytesMax.
struct SourceLoad {
  std::size_t sources = 0;
  std::size_t state_bytes = 0;
};

// What is left of the data directory's file system, as it was seen last.
struct StorageRoom {
  std::uint64_t free_bytes = 0;
  bool takes_messages = true;    // false: log.storage_full, until there is more
  bool takes_operations = true;  // … offsets, states of sources and commands too, but for what makes room
};

}  // namespace sluice::client
