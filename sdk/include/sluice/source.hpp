// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sluice/abi/host.h>
#include <sluice/abi/source.h>
#include <sluice/context.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record.hpp>

namespace sluice {

namespace detail {
class RecordShaper;
}

// A record that a source hands out. Views: append copies.
struct SourceRecord {
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> payload = {};  // none = a tombstone
  std::span<const Header> headers = {};
  std::int64_t origin_timestamp_us = 0;  // 0 = unknown
  Format format = Format::kRaw;
  std::uint32_t schema_id = 0;
  std::uint64_t id_low = 0;  // both words 0: the host makes an id
  std::uint64_t id_high = 0;
  std::string_view topic = {};  // a topic in the stream of the route's output (see topic_name.hpp); empty = the output's own topic
};

// Rows of one shape, from blocks::Builder in <sluice/blocks/builder.hpp>.
struct SourceBlock {
  std::string_view bytes = {};
  std::uint32_t first_row = 0;  // earlier rows were taken before
  std::string_view topic = {};  // as in SourceRecord
};

enum class AppendResult : std::int32_t {
  kOk = SLUICE_APPEND_OK,
  kFull = SLUICE_APPEND_FULL,           // not taken: end the poll and hand it out at the next one
  kTooLarge = SLUICE_APPEND_TOO_LARGE,  // the host deals with it; go on as if it had been taken, a result comes for it too
};

struct Route {
  std::uint32_t output = 0;                       // index of the connector's [[streams]] entry
  std::int32_t partition = SLUICE_ANY_PARTITION;  // or an explicit one
};

// Where a poll puts what it found. Made by the SDK for one call to Source::poll. [worker]
class SourceWriter {
 public:
  SourceWriter(const sluice_source_writer& abi, const sluice_host& host, detail::RecordShaper* shaper = nullptr)
      : abi_(abi), host_(host), shaper_(shaper) {}
  SourceWriter(const SourceWriter&) = delete;
  SourceWriter& operator=(const SourceWriter&) = delete;

  // Throws FatalError if the record is impossible: no such output or partition, or an invalid topic name.
  // It first applies Descriptor::records, and rejects a record that does not have that shape.
  [[nodiscard]] AppendResult append(const SourceRecord& record, Route route = {});
  // Emits an item that cannot become a record. The host applies failure.record to it, which by default makes it a dead letter. Returns
  // kFull or kOk. Throws FatalError unless can_reject(), which is false in older hosts.
  [[nodiscard]] AppendResult reject(SourceRecord record, std::string_view reason, Route route = {});
  [[nodiscard]] bool can_reject() const;
  // Acts as append() for each row until the poll is full, and returns how many rows were taken. If rows remain, end the poll.
  // A block with more than PollRequest::max_records rows is never stored as a block.
  [[nodiscard]] std::uint32_t append_block(const SourceBlock& block, Route route = {});
  // False if append_block() would expand every block, for example for a transform. Records are then cheaper.
  [[nodiscard]] bool takes_blocks() const;
  // The state that holds once all records of this poll are in the log. Throws FatalError if it is longer than state.max_bytes.
  void set_state(std::string_view state);
  // Like set_state, but on_result follows even if the poll has no records. Use it to confirm a position to the origin only once it is
  // stored, for example to advance an idle replication slot.
  void checkpoint(std::string_view state);
  // Whether on_result will follow this poll, unless the poll fails.
  [[nodiscard]] bool expects_result() const { return handed_out_ > 0 || result_requested_; }
  // Records handed out so far in this poll, those that were too large among them. Above 0: on_result follows.
  [[nodiscard]] std::uint32_t handed_out() const { return handed_out_; }

 private:
  friend class SplitSource;
  // Tells the host whose poll this is, once something comes of it.
  void begin_split();
  void select_topic(std::string_view topic);
  [[nodiscard]] AppendResult append_with_flags(const SourceRecord& record, Route route, unsigned flags);

  const sluice_source_writer& abi_;
  const sluice_host& host_;
  detail::RecordShaper* shaper_;
  const std::string* split_due_ = nullptr;  // whose turn it is, if the host has not been told yet
  std::uint32_t handed_out_ = 0;
  std::string topic_;  // as last given to the host
  bool result_requested_ = false;
};

struct PollRequest {
  std::uint32_t max_records;
  std::uint64_t max_bytes;
  std::uint64_t wait_until_ns;  // on Context::monotonic_ns
  std::uint64_t batch_id;
  std::uint32_t partitions = 0;        // of the topic of the first [[streams]] entry; 0 = unknown
  std::uint64_t max_record_bytes = 0;  // the limit for the key, payload and headers of one record together; 0 = unknown
  // Only with Descriptor::drains: the connector is stopping. Stop receiving, and return no records only when all have been emitted.
  bool draining = false;
};

enum class BatchResult : std::int32_t { kAcked = SLUICE_BATCH_ACKED, kNacked = SLUICE_BATCH_NACKED };

// A connector that brings records in. One object lives from open to close: the SDK makes it with its parsed configuration and its Context,
// calls open, and destroys it after close or after a failed open. All functions are [worker]: one at a time, they may block, but must end
// within a second after Context::stop() is requested. To fail, throw an error of outcome.hpp; a client library's exception counts as a
// ConnectorError, and a std::logic_error is fatal. When connector errors repeat, the host closes the object and opens a new one.
//
// A source whose descriptor has a state_version above 1 also has `static std::string migrate_state(std::uint32_t from_version,
// std::string_view state)`.
class Source {
 public:
  Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;
  virtual ~Source() = default;

  // Connects and continues after `state`, as its last acknowledged poll set it; none = first start. Throw FatalError if it cannot be read.
  // It makes one attempt. The SDK repeats it on a new object, with the RetryPolicy that plugin.hpp describes.
  virtual void open(std::optional<std::string_view> state) = 0;
  // Hands out what there is. With nothing at hand it may wait until wait_until_ns, or return at once: then the host waits until that time
  // or until Context::wake.
  virtual void poll(const PollRequest& request, SourceWriter& writer) = 0;
  // Once for each poll that called checkpoint or handed out records, also if all of them were too large, in order. After kNacked the next
  // poll hands out the same records again (or the origin does, see push_source.hpp). Destructive work at the origin belongs here, after
  // kAcked.
  virtual void on_result(std::uint64_t batch_id, BatchResult result) = 0;
  virtual void pause() {}
  virtual void resume() {}
  virtual void close() {}
};

}  // namespace sluice
