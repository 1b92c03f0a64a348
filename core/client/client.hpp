// SPDX-License-Identifier: Apache-2.0
// The API of the streaming core: everything the runtime does with records, offsets and source state goes through here.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/client/types.hpp"
#include "core/metadata/stored_definitions.hpp"

namespace sluice::node {
class Node;
}

namespace sluice::client {

// Thread-safe; any thread but a shard's for the blocking calls. Destroy every Client before its Node.
class Client {
 public:
  explicit Client(node::Node& node);
  ~Client();

  // Catalog. Creation is durable when it returns.
  [[nodiscard]] Result<TopicInfo> create_topic(const TopicName& name, const TopicOptions& options);
  [[nodiscard]] Result<void> delete_topic(const TopicName& name);
  // Replaces all retention settings, durably. Open partitions apply them at once.
  [[nodiscard]] Result<TopicInfo> set_retention(const TopicName& name, const RetentionOptions& retention);
  // Raises the number of partitions to `total`. Every consumer group of partition 0 gets a position at the start of each new partition.
  // Errors: metadata.invalid_option unless `total` is higher than now, metadata.feature_level.
  [[nodiscard]] Result<TopicInfo> add_partitions(const TopicName& name, std::uint32_t total);
  // Replaces the options, durably. Open partitions apply them at once. Start from those of describe_topic(): see
  // metadata::check_changeable(). A change of anything but retention needs feature level 2.
  // With `base`, the options that the caller started from, concurrent changes of other options survive at feature level 2.
  [[nodiscard]] Result<TopicInfo> configure_topic(const TopicName& name, const TopicOptions& options,
                                                  const std::optional<TopicOptions>& base = {});
  // Everything appended so far goes from every partition, whatever retention and consumers say; offsets go on. Answers what is there then.
  // Each partition is purged durably or not at all, also by a crash; if it fails for one, others may be purged: call it again. Nothing is
  // purged while a partition is not served: its error.
  [[nodiscard]] Result<TopicInfo> purge_topic(const TopicName& name);
  // Starts to delete the records below `limit` that every consumer has committed, whatever retention would keep, and returns the bytes that
  // this frees. Only the partition's primary does so; other nodes return 0.
  [[nodiscard]] Result<std::uint64_t> free_delivered(PartitionRef partition, Offset limit);
  [[nodiscard]] Result<TopicInfo> describe_topic(const TopicName& name);
  // Includes the topics of metadata::kInternalStream.
  [[nodiscard]] Result<std::vector<TopicInfo>> list_topics();
  // As list_topics(), from the catalog alone: no partition is asked.
  [[nodiscard]] Result<std::map<TopicName, Incarnation>> topic_incarnations();
  // Paused connectors survive a restart: the set is part of the catalog.
  [[nodiscard]] Result<void> set_paused(const std::string& connector, bool paused);
  [[nodiscard]] Result<std::set<std::string>> paused_connectors();
  // Definitions of connectors that have no file. An unknown key has revision 0 and an empty document.
  [[nodiscard]] Result<std::map<std::string, std::uint64_t>> definition_revisions();
  [[nodiscard]] Result<metadata::StoredDefinition> read_definition(const std::string& connector);
  [[nodiscard]] Result<void> store_definition(const metadata::StoreDefinition& command);

  // Records in. One append is one entry: all or nothing, acknowledged as its topic promises. Appends of one client to one partition
  // are applied in call order, but for those of a state alone, which are operations. State is checked against begin_source(): kFenced,
  // kStateSequence. kBusy: wait for some answers, try again. A batch with a RequestId may be sent again when its outcome is not known.
  // The batch is compressed with the topic's codec on the calling thread.
  void append(PartitionRef partition, AppendBatch batch, Completion<AppendResult> done);
  [[nodiscard]] Result<AppendResult> append(PartitionRef partition, AppendBatch batch);

  // Records out, never beyond commit. Below the earliest offset or beyond the end: kOutOfRange.
  // `done` gets what is stored, still undecoded.
  void read(PartitionRef partition, const ReadRequest& request, Completion<UndecodedRead> done);
  [[nodiscard]] Result<ReadResult> read(PartitionRef partition, const ReadRequest& request);
  // First offset whose timestamp is ≥ `at`; the next offset if there is none.
  [[nodiscard]] Result<Offset> offset_for_time(PartitionRef partition, TimestampUs at);

  // Consumer positions. begin_assignment raises the group's epoch durably and returns what was committed; `start` is used for a group
  // that this partition does not know yet. Commits of older epochs fail with kFenced. So does a call to begin_assignment or begin_source
  // whose `placement` is not 0 and older than that of the current owner.
  [[nodiscard]] Result<GroupPosition> begin_assignment(PartitionRef partition, const std::string& group, Offset start,
                                                       Epoch placement = {});
  [[nodiscard]] Result<std::optional<GroupPosition>> position(PartitionRef partition, const std::string& group);
  // Lets the group begin anew at that offset, with a new epoch and an accounting of nothing.
  [[nodiscard]] Result<void> seek(PartitionRef partition, const std::string& group, Offset to);
  void commit(PartitionRef partition, const std::string& group, Epoch epoch, Offset committed_next, const Accounting& accounting,
              Completion<void> done);
  [[nodiscard]] Result<void> commit(PartitionRef partition, const std::string& group, Epoch epoch, Offset committed_next,
                                    const Accounting& accounting);

  // Source state, kept under the connector's key or, for a split of it, `<key>/<split>`. begin_source raises the source's epoch in this
  // partition durably and returns its newest state there.
  void begin_source(PartitionRef partition, const std::string& source, Completion<BegunSource> done, Epoch placement = {});
  [[nodiscard]] Result<BegunSource> begin_source(PartitionRef partition, const std::string& source);
  [[nodiscard]] Result<std::optional<SourceState>> source_state(PartitionRef partition, const std::string& source);
  // The connector itself and its splits, as far as they are known here; by name, ascending.
  [[nodiscard]] Result<std::vector<SourceSummary>> sources(PartitionRef partition, const std::string& connector);
  [[nodiscard]] Result<SourceLoad> source_load(PartitionRef partition);
  // The partition keeps a bounded number of sources. One that is a split and has ended may make room: nothing is known of it then, and if
  // it comes back it begins without a state. kFenced: `epoch` is not its newest any more, somebody has begun it.
  void forget_split(PartitionRef partition, const ForgetSplit& forget, Completion<void> done);

  // Deletes the connector's consumer position and source states, if it has any here.
  [[nodiscard]] Result<void> forget_connector(PartitionRef partition, const std::string& key);

  // Runs the task on the partition's shard after the delay, or never if the node stops. It must not block.
  void after(PartitionRef partition, std::chrono::nanoseconds delay, std::move_only_function<void()> task);

  // Runs the task on a thread that is not a shard's. It may compute, but must not wait.
  void run_off_shard(std::move_only_function<void()> task);
  // The codec of the partition's topic. Does not block.
  [[nodiscard]] Codec compression(PartitionRef partition) const;
  // The partition count and partitioner of the partition's topic. Nothing if it was deleted. Does not block.
  [[nodiscard]] std::optional<KeyLayout> key_layout(PartitionRef partition) const;

  // Whether the feature level allows a source state that is a patch. Does not block.
  [[nodiscard]] bool accepts_state_patches() const;
  // The same for row blocks.
  [[nodiscard]] bool accepts_row_blocks() const;

  // Whether the partition is in the catalog, served or not. Does not block.
  [[nodiscard]] bool is_there(PartitionRef partition) const;

  // How often since the start the log could not do something that costs no record: write a checkpoint, remove a file, open a partition.
  [[nodiscard]] std::uint64_t log_warnings() const;
  [[nodiscard]] StorageRoom storage_room() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::client
