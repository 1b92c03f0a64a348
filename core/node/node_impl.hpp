// SPDX-License-Identifier: Apache-2.0
// The parts of a node: shared by its source files, not by others.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/log/read/read_ahead.hpp"
#include "core/node/clock/node_clock.hpp"
#include "core/node/cluster/cluster.hpp"
#include "core/node/cluster/execute.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/node/disk/disk_room.hpp"
#include "core/node/disk/shard_scrub.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/catalog_host.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/group/pending_work.hpp"
#include "core/node/group/start_view.hpp"
#include "core/node/node.hpp"
#include "core/node/partition/partition_access.hpp"
#include "core/node/partition/partition_host.hpp"
#include "core/node/partition/reconciler.hpp"
#include "core/node/replication/state_writer.hpp"
#include "core/node/shard.hpp"
#include "core/storage/file_cache.hpp"
#include "core/storage/witness_file.hpp"

namespace sluice::node {

// What may be in the place of a partition that is to be opened.
enum class Origin : std::uint8_t {
  kFresh,     // nothing: the catalog has just given the name away
  kBegun,     // perhaps the beginning of it, from a run or an attempt that did not come to its end
  kReopened,  // a replica that this run closed, to install a checkpoint from a peer
  kWitnessed  // its log: the catalog's checkpoint says so
};

// A partition as the node's callers find it.
struct GroupSlot {
  GroupDirectory directory;
  std::string name;  // "stream/topic/index"
  Shard* shard = nullptr;
  std::atomic<entry::Codec> compression{entry::Codec::kNone};
  std::atomic<std::uint32_t> topic_partitions{1};
  std::atomic<metadata::Partitioner> partitioner{metadata::Partitioner::kXxh3};
  metadata::TopicOptions topic{};  // as last sent to the host; used on the catalog's shard
  Origin origin = Origin::kFresh;  // constant once published, like
  std::optional<Error> refused{};  // what every call gets
  PendingWork pending_bytes{kPendingBytesMax, "bytes"};
  PendingWork pending_ops{kPendingOpsMax, "operations"};
  std::atomic<bool> must_reopen{false};
  bool may_use_reserve = false;           // see PartitionHost::Options; used on the partition's shard
  std::shared_ptr<ReplicaAgent> agent{};  // null on a standalone node
  std::unique_ptr<PartitionHost> host{};  // of the shard's thread

  void set_topic(const metadata::TopicOptions& options) {
    topic = options;
    compression = options.compression;
    topic_partitions = options.partitions;
    partitioner = options.partitioner;
  }
};
using SlotPtr = std::shared_ptr<GroupSlot>;

struct Opening {
  metadata::Topic topic;
  std::size_t index = 0;  // of the partition
  SlotPtr slot;
};
using OpeningPtr = std::shared_ptr<Opening>;

class Node::Impl {
 public:
  Impl(std::unique_ptr<storage::FileCache> file_cache, NodeOptions options, DataDirectory directory);
  ~Impl();

  // node_open.cpp
  [[nodiscard]] Result<void> boot(std::unique_ptr<Membership> membership);

  // node_cluster.cpp
  void forward_command(const metadata::Command& command, Completion<void> done);

  // node_level.cpp
  // Starts raising an empty catalog to its initial level. A standalone node waits for it.
  void begin_initial_level();
  // Refuses a command that an older primary could not decode. [catalog shard]
  [[nodiscard]] Result<void> check_forwardable(const metadata::Command& command) const;

  // node.cpp
  [[nodiscard]] Result<void> close(std::chrono::nanoseconds deadline);
  void fatal(Error error);
  void warn(Error error);

  // The partition, if it takes calls. The lock is held until the call is posted, so that close() finds each call refused or posted.
  [[nodiscard]] Result<SlotPtr> find_slot(GroupId group, const std::shared_lock<std::shared_mutex>& lock) const;
  // Runs `use(host, done)` on the partition's shard, or answers `done` with the reason why not.
  template <typename Done, typename Use>
  void with_partition(GroupId group, Done done, Use use);
  // The same for a call that writes: `amount` counts as `work` until it is answered.
  template <typename T, typename Use>
  void with_pending(GroupId group, PendingWork GroupSlot::* work, std::uint64_t amount, Completion<T> done, Use use);
  template <typename Done, typename Use>
  static void post_to(const SlotPtr& slot, Done done, Use use);

  // node_reconcile.cpp: one look of `partitions`. [catalog shard]
  void reconcile(Reconciler::Task done);
  // What whoever has created the topic is told: the error of the first partition that cannot be used.
  [[nodiscard]] Result<void> check_partitions(const metadata::Topic& topic);

  [[nodiscard]] Shard& shard_of(GroupId group) { return *shards[group.value() % shards.size()]; }
  // What callers of a partition that could not be opened get: it names the partition, the directory and the cause.
  [[nodiscard]] Error refusal(const GroupSlot& slot, const Error& cause) const;
  [[nodiscard]] log::LogOptions log_options(const metadata::Topic& topic, GroupDirectory place) const;
  [[nodiscard]] OpeningPtr make_opening(const metadata::Topic& topic, std::size_t index, Origin origin);
  // What every log of this node has from it: time, an ear for its full disk, its part of what is bounded, the witness of the run before.
  void connect(log::LogOptions& log, GroupDirectory place, Shard& shard, std::string name);
  // [blocking]
  [[nodiscard]] Result<OpenedPartition> open(Opening& opening);
  // Hands an opened partition to its shard. Later posts to that shard find it there.
  void adopt(const Opening& opening, OpenedPartition opened);

  // node_retention.cpp
  // Sends the topic's options to the partition's host if they have changed. [catalog shard]
  static void update_options(const SlotPtr& slot, const metadata::Topic& topic);
  // Implements PartitionHost::Options::confirm_retention. [any thread]
  void confirm_retention(const std::weak_ptr<GroupSlot>& partition, const metadata::TopicName& name);

  // node_room.cpp
  // Gives a start the reserve for its own writes. [blocking]
  static void release_reserve_if_full(storage::Storage& storage, const std::string& data_dir);
  void begin_room();
  void watch_room();

  // node_witness.cpp: what the run before left as its witness, and what this one leaves.
  [[nodiscard]] std::optional<log::Witness> witness_of(GroupDirectory place) const;
  // The group's place in the witness of this run, with what the opened log proves. Null: it has none.
  [[nodiscard]] storage::WitnessCell* claim_witness(GroupDirectory place, const log::EntryLog& log, const log::RecoveryReport& report);
  // For a group that is not opened: what was known of it stays known.
  void keep_witness(GroupDirectory place);

  std::unique_ptr<storage::FileCache> files;  // options.storage; outlives everything that has files
  NodeOptions options;
  DataDirectory directory;
  NodeClock clock{*options.clock};                     // outlives the cluster and the hosts
  LeftWitnesses left_witnesses;                        // of the run before; constant once partitions are opened
  std::unique_ptr<storage::WitnessFile> witness_file;  // outlives the hosts
  std::unique_ptr<StateLog> state_log;                 // outlives the jobs that write to it
  std::atomic<metadata::FeatureLevel> feature_level{metadata::FeatureLevel::kInitial};  // outlives the cluster and the hosts
  std::unique_ptr<Cluster> cluster;                                                     // null on a standalone node; outlives the hosts
  std::unique_ptr<storage::IoThreads> io_threads;
  std::vector<std::unique_ptr<ShardScrub>> scrubs;   // of each shard; none if nothing is scrubbed. Outlive them
  std::vector<std::unique_ptr<StateWriter>> states;  // of each shard; outlive the hosts, also those in tasks that never run
  std::vector<std::unique_ptr<Shard>> shards;
  std::vector<std::shared_ptr<log::UnsyncedBudget>> unsynced;  // of each shard
  std::vector<std::shared_ptr<CompactionQueue>> compaction;    // of each shard
  DiskRoom room;                                               // outlives the hosts
  std::shared_ptr<log::PrewriteBudget> prewrite = std::make_shared<log::PrewriteBudget>();
  std::shared_ptr<log::ReadAheadBudget> read_ahead = std::make_shared<log::ReadAheadBudget>();
  std::shared_ptr<ReplicaAgent> catalog_agent;
  std::unique_ptr<CatalogHost> catalog;  // of shard 0's thread, once that runs
  Reconciler partitions;                 // keeps them in step with it, on the same thread
  NodeRecovery recovery;

  std::shared_mutex groups_mutex;
  std::unordered_map<GroupId, SlotPtr> groups;
  bool closing = false;  // under groups_mutex

  std::atomic<std::uint64_t> warnings{0};
  mutable std::mutex fatal_mutex;
  std::optional<Error> fatal_error;

 private:
  // Before anything is written.
  [[nodiscard]] Result<void> begin_witness();
  // From now on the witness of this run counts, and no other. Before anything is acknowledged.
  [[nodiscard]] Result<void> switch_witness();
  // After a clean stop there is nothing to prove.
  void remove_witness();
  [[nodiscard]] Result<void> open_states();
  [[nodiscard]] Result<void> boot_catalog();
  [[nodiscard]] Result<void> boot_partitions(Op witnessed);
  [[nodiscard]] Result<void> clear_leftovers(const std::set<GroupDirectory>& leftovers);
  [[nodiscard]] Result<void> look_at_room();
  void judge_room(const Result<void>& looked);
  [[nodiscard]] log::LogOptions catalog_log_options();
  void adopt_catalog(OpenedCatalog opened);
  [[nodiscard]] Result<void> open_cluster(std::unique_ptr<Membership> membership);
  [[nodiscard]] Result<OpenedReplica> open_replica_of(log::LogOptions log, View created_view, bool always_synced);
  [[nodiscard]] Result<OpenedPartition> open_partition_replica(Opening& opening, log::LogOptions log);
  [[nodiscard]] Result<OpenedCatalog> open_catalog_replica(log::LogOptions log, ReplicaAgent& agent);
  [[nodiscard]] std::shared_ptr<ReplicaAgent> make_catalog_agent();
  template <typename Host>
  void connect_replica(GroupId group, const std::shared_ptr<ReplicaAgent>& agent, Host& host) {
    if (!agent) return;
    agent->attach(host.group(),
                  [&host](const PrimaryRequest& request, Completion<Committed> done) { execute(host, request, std::move(done)); });
    cluster->replicas_of(group).add(group, agent);
  }
  void disconnect_replica(GroupId group, const Error& cause);
  [[nodiscard]] static Error installing_checkpoint(const std::string& name);
  void reopen_catalog(Reconciler::Task done);
  [[nodiscard]] std::vector<SlotPtr> withdraw_for_reopening();
  struct Difference;
  [[nodiscard]] Difference compare();
  void close_superfluous(const std::shared_ptr<Difference>& difference);
  void discard_superfluous(const std::shared_ptr<Difference>& difference);
  void open_missing(const std::shared_ptr<Difference>& difference);
  void open_next(const std::shared_ptr<Difference>& difference);
  void finish_reconciliation(Difference& difference);
  [[nodiscard]] bool has_slot(GroupId group);
  void empty_trash();
  void raise_when_primary();

  metadata::FeatureLevel initial_level_ = metadata::FeatureLevel::kInitial;  // constant after boot
  Op catalog_checkpoint_op_;
  bool catalog_must_reopen_ = false;
  std::optional<U128> generation_before_;
  U128 generation_;
  bool witness_counts_ = false;
  RoomLevel room_level_ = RoomLevel::kEnough;  // that the warnings have told of
  bool room_failed_ = false;
  std::mutex trash_mutex_;
};

template <typename Done, typename Use>
void Node::Impl::post_to(const SlotPtr& slot, Done done, Use use) {
  slot->shard->post([slot, done = std::move(done), use = std::move(use)]() mutable {
    if (!slot->host) return done(fail(Errc::kPartitionNotFound, fmt::format("{} was deleted", slot->name)));
    use(PartitionAccess(*slot->host, slot->agent.get()), std::move(done));
  });
}

template <typename Done, typename Use>
void Node::Impl::with_partition(GroupId group, Done done, Use use) {
  std::shared_lock lock(groups_mutex);
  auto slot = find_slot(group, lock);
  if (slot) return post_to(*slot, std::move(done), std::move(use));
  lock.unlock();
  done(fail(slot.error()));
}

template <typename T, typename Use>
void Node::Impl::with_pending(GroupId group, PendingWork GroupSlot::* work, std::uint64_t amount, Completion<T> done, Use use) {
  std::shared_lock lock(groups_mutex);
  auto slot = find_slot(group, lock);
  Result<void> begun = slot ? ((**slot).*work).begin(amount, (*slot)->name) : fail(slot.error());
  if (!begun) {
    lock.unlock();
    return done(fail(std::move(begun).error()));
  }
  auto answered = [slot = *slot, work, amount, done = std::move(done)](Result<T> outcome) mutable {
    ((*slot).*work).end(amount);
    done(std::move(outcome));
  };
  post_to(*slot, std::move(answered), std::move(use));
}

}  // namespace sluice::node
