// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/log/entry_log.hpp"
#include "core/log/format/scrub_record.hpp"
#include "core/metadata/topic.hpp"
#include "core/node/clock/future_dates.hpp"
#include "core/node/disk/disk_room.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/group_host.hpp"
#include "core/node/partition/leader_types.hpp"
#include "core/node/partition/producer_admission.hpp"
#include "core/node/partition/record_ages.hpp"
#include "core/node/partition/request_admission.hpp"
#include "core/node/partition/retention.hpp"
#include "core/node/shard.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::node {

class CompactionQueue;
class Compactor;

inline constexpr std::size_t kReadWaitersMax = 1024;            // long polls of one partition
inline constexpr std::size_t kReadCursorsMax = 16;              // sequential readers of one partition that are remembered
inline constexpr std::uint64_t kFlushEarlyBytes = 64ULL << 20;  // un-synced ones: then a sync does not wait for the interval

// Which source's state a batch carries.
struct SourceClaim {
  std::string connector;
  Epoch epoch;
  std::uint64_t sequence = 0;
  std::size_t state_bytes = 0;
  bool fence_only = false;          // the batch carries no state: only the epoch is checked
  std::uint64_t base_sequence = 0;  // of a patch; a forwarded request has it only in its entry

  [[nodiscard]] static SourceClaim of(const partition::StateEnvelope& envelope);
};
struct AppendRequest {
  entry::EntryDraft draft;
  std::optional<SourceClaim> source{};
};

struct ReadRequest {
  Offset from{};
  std::uint64_t bytes_max = 1ULL << 20;   // after decompression; at least one entry is returned even if larger
  std::chrono::milliseconds wait_max{0};  // waits for the stable offset to pass `from`, whatever the isolation
  partition::Isolation isolation = partition::Isolation::kCommitted;
  bool forwards_kafka_batches = false;  // as in log::ReadRequest

  [[nodiscard]] ReadRequest without_wait() const {
    return {.from = from, .bytes_max = bytes_max, .isolation = isolation, .forwards_kafka_batches = forwards_kafka_batches};
  }
};
struct ReadOutcome {
  // Batches and gaps in order, or one block of the compacted prefix. The first may begin before `from`. A gap stands in for each
  // transaction marker, and for each aborted batch that the isolation hides.
  std::vector<entry::SharedEntry> entries;
  Offset high_watermark;                   // one past the newest committed offset that the isolation allows
  Offset gap_end{};                        // compaction has left no record between `from` and this offset
  Offset prefix_end{};                     // of the compacted prefix, when the read began
  std::uint64_t prefix_records_after = 0;  // for a read of that prefix: the records in the blocks after the returned one
};

// What this replica has done as the primary, since it was opened.
struct CompactionStatus {
  std::optional<double> progress{};  // of the running pass, from 0 to 1
  std::uint64_t failures = 0;
  std::optional<Error> error{};  // of the last pass, if it failed
};

// A look at a partition, valid inside the call that passes it.
struct PartitionView {
  const partition::PartitionState* state;
  Offset first_offset;  // the earliest that can be read
  std::uint64_t size_bytes;
  const log::ScrubRecord* scrub;
  const log::EntryLog* entries = nullptr;
  const CompactionStatus* compaction = nullptr;
  Epoch begun{};  // after a numbered op that begins a tenure: of that one, which may be over if the op was sent again
  const FutureDates* dates = nullptr;
  std::uint64_t undelivered_deleted = 0;  // see DeletionReport; since the partition was opened
};

template <typename T>
using Completion = std::move_only_function<void(Result<T>)>;

// One partition: its group, its state, its waiting readers and its retention. Everything runs on its shard's thread. Answers come exactly
// once, inside the call or later. Destroy only after close() has answered, or after the shard has stopped, and not inside an answer.
class PartitionHost final : public StateMachine {
 public:
  struct Options {
    std::string name;  // "stream/topic/index", for messages
    metadata::TopicOptions topic;
    std::function<void(Error)> on_fatal;
    std::function<void(Error)> on_warning;
    std::function<void(Error)> on_damage = {};  // of each damage that a scrub finds, once
    const DiskRoom* room = nullptr;             // what may be written; null: everything
    std::function<void()> on_begins_anew = {};  // as StateMachine::on_begins_anew
    // Of the shard. Without it, the partition is never compacted.
    std::shared_ptr<CompactionQueue> compaction_queue = {};
    std::function<bool()> peers_have_space = {};  // set in a cluster
    // Set in a cluster, where this node may have missed a change of retention. Called before each trim, which then waits for
    // on_retention_confirmed().
    std::function<void()> confirm_retention = {};
    std::function<void(Error)> on_notice = {};         // as NodeOptions::on_notice
    std::function<TimestampUs()> retention_time = {};  // as NodeClock::retention_time; empty: the host's clock
    // Lets the log retry its waiting writes once although only the reserve is left, because a trim has to follow them.
    std::function<void()> use_reserve = {};
    std::size_t aborted_ranges_per_block = partition::kAbortedRangesPerBlock;
  };
  // `log` was opened and replayed into `state`. `peers`: as for a GroupHost.
  PartitionHost(Options options, std::unique_ptr<log::EntryLog> log, partition::PartitionState state, Shard& shard, const Clock& clock,
                const GroupStart& start, std::unique_ptr<GroupPeers> peers = nullptr);
  ~PartitionHost() override;

  // Of a replica that has others: as GroupHost. Every one of them can be read, up to what it knows to be committed. What changes the
  // partition only the primary takes, retention included: the others get node.not_primary, and its trims.
  // A refusal that depends on the state, and an offset beyond the end, are reported only after GroupHost::confirm_view.
  void receive(const vsr::Message& message, const Cargo& cargo) { group_.receive(message, cargo); }
  [[nodiscard]] GroupHost& group() { return group_; }
  void set_fitness(bool fit) { group_.set_fitness(fit); }
  [[nodiscard]] bool leads() const { return group_.leads(); }
  [[nodiscard]] std::optional<Error> standstill() const { return group_.standstill(); }
  // node.replica_behind while this backup has no space for committed records.
  [[nodiscard]] std::optional<Error> lacks_space() const;

  // A numbered request that is a repetition is answered with what came of the first one, and not appended.
  void append(AppendRequest request, ProposeDone done);
  // `request`: whose op it is, and which one. An error then says whether its number was used: kRefusedAsOp.
  void propose(const partition::PartitionOp& op, Completion<PartitionView> done, std::optional<partition::RequestId> request = {});
  // Everything appended so far goes, whatever retention and consumers say; offsets go on. A trim at the head that begins a segment: once
  // `done` is answered no read sees what was there, also after a crash, and its segments go behind the checkpoint that follows.
  void purge(Completion<PartitionView> done) { purge(std::move(done), clock_.monotonic()); }
  // Starts the trim of judge_delivered(), and returns the bytes that it will free. Does nothing on a backup, or during another trim.
  [[nodiscard]] std::uint64_t free_delivered(Offset limit);
  // True while a trim of this replica is under way. The log may then use the reserve, because the trim frees space.
  [[nodiscard]] bool awaits_trim() const { return trimming_ || purges_ != 0; }
  void read(const ReadRequest& request, Completion<ReadOutcome> done);
  // Calls the watcher once: after the next commit, or when the partition closes.
  void watch(std::weak_ptr<const Watcher> watcher) { watchers_.add(std::move(watcher)); }
  void offset_for_time(TimestampUs at, Completion<Offset> done);
  [[nodiscard]] Result<PartitionView> inspect() const;
  // Begins the next step of the scrub, and says so; false: nothing is due, or the partition is closing or fenced. `done` gets how many
  // bytes the step has looked at. One at a time.
  [[nodiscard]] bool scrub(std::chrono::nanoseconds interval, Completion<std::uint64_t> done);
  // Answers the waiting readers with node.stopped, and once every other call is answered, as GroupHost::close.
  void close(std::move_only_function<void(Result<void>)> done);
  // At the start: removes segments that an earlier run has trimmed, and looks what has to go now. Later the host does that by itself.
  void resume_retention();
  // Applies the options that can change on an existing topic.
  void set_options(const metadata::TopicOptions& options);
  void set_retention(const metadata::RetentionOptions& retention);
  void on_retention_confirmed(bool confirmed);

 private:
  struct Waiter {
    ReadRequest request;
    Completion<ReadOutcome> done;
    Shard::TimerId timer;
  };
  using WaiterKey = std::pair<Offset, std::uint64_t>;  // the offset that it waits for, and its place among those that do
  struct Tenure {
    Epoch epoch{};
    std::optional<std::uint64_t> sequence{};
    std::size_t state_bytes = 0;
  };

  Result<void> apply(const entry::EntryView& entry) override;
  [[nodiscard]] ByteVector encode_checkpoint() const override { return state_.encode_checkpoint(); }
  void on_commit() override;
  void on_checkpoint() override { drop_segments(); }
  void on_mended(Op segment) override { scrub_.forget_damage(segment); }
  void on_released(Op last) override;
  void on_warning(const Error& error) override;
  void on_fenced(const Error& error) override;
  void on_begins_anew() override {
    fail_waiters(Error(Errc::kReplicaBehind, options_.name + " is being replaced with a checkpoint from another node"));
    if (options_.on_begins_anew) options_.on_begins_anew();
  }

  [[nodiscard]] PartitionView view() const;
  [[nodiscard]] Result<void> check_open() const;
  // Also whether it is for this replica to judge a proposal. If it is, what is known of sources holds.
  [[nodiscard]] Result<void> check_leads();
  void learn_sources();
  [[nodiscard]] std::optional<Error> no_room_for(const partition::PartitionOp& op) const;
  [[nodiscard]] Result<void> admit(const partition::PartitionOp& op);
  [[nodiscard]] Result<void> admit_source(const SourceClaim& claim);
  [[nodiscard]] Result<void> admit_source_begin(const partition::BeginSource& begin);
  [[nodiscard]] Result<void> admit_forget(const partition::ForgetConnector& forget);
  [[nodiscard]] Result<void> admit_forget(const partition::ForgetSplit& forget);
  void read_now(const ReadRequest& request, Completion<ReadOutcome> done);
  // partition_transactions.cpp
  struct FilteredRead;
  [[nodiscard]] Offset readable_end(const ReadRequest& request) const;
  void apply_isolation(const ReadRequest& request, ReadOutcome outcome, Completion<ReadOutcome> done);
  void load_aborted_blocks(std::unique_ptr<FilteredRead> filtered);
  void move_aborted_ranges();

  // partition_prefix.cpp
  [[nodiscard]] bool lacks_records() const;
  [[nodiscard]] Offset first_offset() const;
  void read_prefix(const ReadRequest& request, Completion<ReadOutcome> done);
  // Checks that a read has returned the entry at `op`, and starts a repair if it failed.
  [[nodiscard]] Result<void> check_block(const Result<std::vector<entry::SharedEntry>>& entries, Op op, std::string_view name);
  void find_time_in_prefix(TimestampUs at, const partition::PrefixBlock& block, Completion<Offset> done);
  [[nodiscard]] std::unique_ptr<Compactor> make_compactor();
  void wait_for_records(const ReadRequest& request, Completion<ReadOutcome> done);
  void wake_waiters();
  void fail_waiters(const Error& error);
  void remember_cursor(const log::ReadCursor& cursor);
  void schedule_flush();
  // Appends what was admitted. It begins a segment if the active one is too old.
  void append_draft(entry::EntryDraft draft, bool must_sync, ProposeDone done);
  // partition_retention.cpp
  void apply_retention(bool confirmed = false);
  [[nodiscard]] Retained retained(TimestampUs now) const;
  void read_record_times(const RecordAges::Range& wanted);
  void purge(Completion<PartitionView> done, Clock::Monotonic asked_at);
  // Returns true if the log has writes that wait for space, and lets them use the reserve.
  bool unblock_log();
  void report_if_trim(const entry::EntryView& entry);
  void watch_dates() const;
  void trim(const RetentionVerdict& verdict);
  void look_again(std::optional<std::chrono::nanoseconds> in);
  void drop_segments();

  Options options_;
  Shard& shard_;
  const Clock& clock_;
  partition::PartitionState state_;
  log::ScrubRecord scrub_;
  // Sources as they will be once everything in flight is applied. A batch is admitted against this: once appended, its records cannot be
  // taken back, so its state must not be refused by apply.
  std::map<std::string, Tenure, std::less<>> tenures_;
  std::size_t states_bytes_ = 0;  // of all tenures
  Epoch forgotten_epoch_;         // of PartitionState, as it will be
  std::uint64_t reign_ = 0;       // of the group, in which that was so
  RequestAdmission requests_;
  ProducerAdmission producers_;
  Watchers watchers_;
  std::map<WaiterKey, Waiter> waiters_;
  std::uint64_t next_waiter_ = 0;
  std::vector<log::ReadCursor> cursors_;
  std::size_t next_cursor_ = 0;
  std::optional<Shard::TimerId> flush_timer_;
  std::optional<Shard::TimerId> retention_timer_;
  bool retention_due_ = true;
  bool trimming_ = false;
  std::size_t purges_ = 0;  // in flight
  bool trimmed_ = false;
  std::map<Offset, TrimCause> own_trims_;  // proposed here and not applied yet, by floor
  std::uint64_t undelivered_deleted_ = 0;
  Offset released_floor_;  // see on_released()
  Op released_op_;
  mutable FutureDates dates_{clock_};  // readers update it too: the clock can go back while nothing is written
  bool published_ = false;             // a compacted prefix, since the last on_commit()
  bool moving_aborted_ = false;
  std::pair<Op, std::vector<partition::AbortedRange>> aborted_block_;  // the one that was read last
  RecordAges record_ages_;
  Offset start_gap_end_;  // of the gap that a start after a power loss appends; 0 if there is none
  std::unique_ptr<Compactor> compactor_;
  GroupHost group_;  // last: its destructor answers what is in flight
};

}  // namespace sluice::node
