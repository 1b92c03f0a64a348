// SPDX-License-Identifier: Apache-2.0
// The runtime's view of a log, one interface per role.
//
// All interfaces are thread-safe. Requests and replies own their data and never point into the back end's state. A completion is invoked
// at most once, on any thread or inside the call, and is dropped only when the back end shuts down. It must not block or make a blocking
// call. A blocking call fails with base.timeout after client::kOperationDeadline; the operation may still take effect.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/client/types.hpp"
#include "runtime/store/definition_store.hpp"

namespace sluice::store {

using client::Completion;
using client::PartitionRef;

// The topics of client::kInternalStream are not listed, and every call on one fails with metadata.invalid_name.
class TopicAdmin {
 public:
  virtual ~TopicAdmin() = default;

  // The topic is durable on return. Errors: kTopicExists.
  [[nodiscard]] virtual Result<client::TopicInfo> create_topic(const client::TopicName& name, const client::TopicOptions& options) = 0;
  [[nodiscard]] virtual Result<void> delete_topic(const client::TopicName& name) = 0;
  // Replaces all retention settings. The default fails with base.invalid_argument.
  [[nodiscard]] virtual Result<client::TopicInfo> set_retention(const client::TopicName& name, const client::RetentionOptions& retention);
  // As those of client::Client. The defaults fail with base.invalid_argument.
  [[nodiscard]] virtual Result<client::TopicInfo> add_partitions(const client::TopicName& name, std::uint32_t total);
  [[nodiscard]] virtual Result<client::TopicInfo> configure_topic(const client::TopicName& name, const client::TopicOptions& options,
                                                                  const client::TopicOptions& base);
  // Removes all records. Offsets are not reused.
  [[nodiscard]] virtual Result<client::TopicInfo> purge_topic(const client::TopicName& name) = 0;
  // As client::Client::free_delivered(). The default frees nothing.
  [[nodiscard]] virtual Result<std::uint64_t> free_delivered(PartitionRef /*partition*/, Offset /*limit*/) { return 0; }
  // Errors: kTopicNotFound.
  [[nodiscard]] virtual Result<client::TopicInfo> describe_topic(const client::TopicName& name) = 0;
  [[nodiscard]] virtual Result<std::vector<client::TopicInfo>> list_topics() = 0;
  // The topics of list_topics(), without the cost of describing their partitions if the back end can avoid it.
  [[nodiscard]] virtual Result<std::map<client::TopicName, Incarnation>> topic_incarnations();
  // Returns the current layout of the partition's topic, or nothing if it is unknown. Cheap enough to poll; may lag by some seconds.
  [[nodiscard]] virtual std::optional<client::KeyLayout> key_layout(PartitionRef /*partition*/) { return std::nullopt; }
  // Whether the back end removes records that a later one with the same key replaces.
  [[nodiscard]] virtual bool is_compacted(const client::TopicName& /*name*/) { return false; }
  // Whether retention honours the holds that partition::hold_name() describes.
  [[nodiscard]] virtual bool has_retention_holds() const { return false; }
};

struct PartitionBatch {
  PartitionRef partition{};
  client::AppendBatch batch{};
};

class RecordWriter {
 public:
  virtual ~RecordWriter() = default;

  // Stores the batch's records and source state atomically. Batches with records are applied in call order. A batch with a request id is
  // stored once, however often it is sent. Errors: kFenced, kStateSequence, kBusy.
  virtual void append_async(PartitionRef partition, client::AppendBatch batch, Completion<client::AppendResult> done) = 0;
  // Copies the records and stores them contiguously, possibly in one batch with those of other callers. Blocks while the buffer is full.
  virtual void send(PartitionRef partition, std::span<const RecordView> records, Completion<client::AppendResult> done) = 0;

  // Optional: does the compression of a later append now, while the caller would otherwise wait.
  virtual void compress_ahead(PartitionRef /*partition*/, client::AppendBatch& /*batch*/) {}

  // Whether a batch's state may be a patch; see client::AppendBatch::set_state_after(). Once true, it stays true.
  [[nodiscard]] virtual bool accepts_state_patches() const { return false; }
  // The same for client::AppendBatch::add_block().
  [[nodiscard]] virtual bool accepts_row_blocks() const { return false; }

  [[nodiscard]] virtual bool has_transactions() const { return false; }
  // Stores one source's batches atomically. Only the last may have a state. Several batches require has_transactions().
  // A split must wait for the result before it sends its next state, which would otherwise cover a failed append.
  virtual void append_transaction(std::vector<PartitionBatch> batches, Completion<client::AppendResult> done);

  [[nodiscard]] Result<client::AppendResult> append(PartitionRef partition, client::AppendBatch batch);
};

class RecordReader {
 public:
  virtual ~RecordReader() = default;

  // Reads committed records. The reply owns the encoded bytes, which the caller decodes on its own thread. Errors: kOutOfRange.
  virtual void read_async(PartitionRef partition, const client::ReadRequest& request, Completion<client::UndecodedRead> done) = 0;
  // Returns the first offset whose timestamp is at or after `at`, or the end of the partition.
  [[nodiscard]] virtual Result<Offset> offset_for_time(PartitionRef partition, TimestampUs at) = 0;

  [[nodiscard]] Result<client::ReadResult> read(PartitionRef partition, const client::ReadRequest& request);
};

struct BeginAssignment {
  std::string group{};
  Offset start{};     // used only if the group has no position yet
  Epoch placement{};  // under which the cluster placed the connector on this node; 0 = none. An outdated one gets kFenced
};

struct CommitOffset {
  std::string group{};
  Epoch epoch{};  // from begin_assignment()
  Offset committed_next{};
  client::Accounting accounting{};  // must cover every offset since the group's start offset
};

class OffsetStore {
 public:
  virtual ~OffsetStore() = default;

  // Raises the group's epoch durably, which fences its previous owner, and returns the committed position.
  [[nodiscard]] virtual Result<client::GroupPosition> begin_assignment(PartitionRef partition, const BeginAssignment& request) = 0;
  [[nodiscard]] virtual Result<std::optional<client::GroupPosition>> position(PartitionRef partition, const std::string& group) = 0;
  // Moves the group, resets its accounting and fences its owner.
  [[nodiscard]] virtual Result<void> seek(PartitionRef partition, const std::string& group, Offset to) = 0;
  // Errors: kFenced, kCommitBackwards, kAccountingMismatch.
  virtual void commit_async(PartitionRef partition, const CommitOffset& request, Completion<void> done) = 0;
};

struct BeginSource {
  std::string source{};  // a connector's key, or `<key>/<split>`
  Epoch placement{};     // as in BeginAssignment
  bool of_sink = false;  // not fenced by a back end that runs a sink on several workers at once
};

// States are written through RecordWriter, together with the records that they cover.
class SourceStateStore {
 public:
  virtual ~SourceStateStore() = default;

  // Raises the source's epoch durably, which fences its previous owner, and returns its newest state.
  virtual void begin_source_async(PartitionRef partition, const BeginSource& request, Completion<client::BegunSource> done) = 0;
  [[nodiscard]] virtual Result<std::optional<client::SourceState>> source_state(PartitionRef partition, const std::string& source) = 0;
  // Lists the connector and its splits, sorted by name.
  [[nodiscard]] virtual Result<std::vector<client::SourceSummary>> sources(PartitionRef partition, const std::string& connector) = 0;
  [[nodiscard]] virtual Result<client::SourceLoad> source_load(PartitionRef partition) = 0;
  // Deletes the state of a split that has ended. Errors: kFenced.
  virtual void forget_split_async(PartitionRef partition, const client::ForgetSplit& request, Completion<void> done) = 0;

  [[nodiscard]] Result<client::BegunSource> begin_source(PartitionRef partition, const BeginSource& request);
};

class ConnectorAdmin {
 public:
  virtual ~ConnectorAdmin() = default;

  [[nodiscard]] virtual Result<void> set_paused(const std::string& connector, bool paused) = 0;
  [[nodiscard]] virtual Result<std::set<std::string>> paused_connectors() = 0;
  // Deletes the connector's committed offset and source states in the partition, if it has any.
  [[nodiscard]] virtual Result<void> forget_connector(PartitionRef partition, const std::string& connector) = 0;
};

// Reports on this node's storage without blocking.
class StorageMonitor {
 public:
  virtual ~StorageMonitor() = default;

  [[nodiscard]] virtual std::uint64_t log_warnings() const = 0;
  [[nodiscard]] virtual client::StorageRoom storage_room() const = 0;
};

// All roles of one back end.
struct Store {
  TopicAdmin& topics;
  RecordWriter& writer;
  RecordReader& reader;
  OffsetStore& offsets;
  SourceStateStore& states;
  ConnectorAdmin& connectors;
  StorageMonitor& monitor;
  DefinitionStore& definitions;
};

}  // namespace sluice::store
