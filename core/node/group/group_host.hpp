// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/clock.hpp"
#include "core/base/fifo.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/proposal.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/node/replication/state_writer.hpp"
#include "core/storage/witness_file.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kCheckpointIntervalBytes = 64ULL << 20;
inline constexpr std::chrono::seconds kCheckpointRetryMin{10};  // after one that could not be written; doubled from one to the next
inline constexpr std::chrono::seconds kCheckpointRetryMax{640};
inline constexpr std::uint32_t kLostViewsMax = 1U << 20;  // that a group may have begun, one with each start, before its record was lost

// What a group's committed entries are applied to. All calls on the group's shard.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // The next committed entry. An error that is the op's own outcome goes to whoever proposed it; any other means that the entry cannot be
  // understood: the group stops.
  virtual Result<void> apply(const entry::EntryView& entry) = 0;
  [[nodiscard]] virtual ByteVector encode_checkpoint() const = 0;
  // False while the state speaks of things that are not on the disk yet.
  [[nodiscard]] virtual bool may_checkpoint() const { return true; }
  // A segment that had damage is sound again.
  virtual void on_mended(Op /*segment*/) {}
  // After one or more entries were applied and their proposers answered.
  virtual void on_commit() {}
  // After a checkpoint became durable.
  virtual void on_checkpoint() {}
  // A checkpoint of another replica is to take the place of the log, which is the work of a start. The host is silent from now on; its
  // owner closes and destroys it, but not inside this call, opens the replica again and makes another host.
  virtual void on_begins_anew() {}
  // Something failed that costs no record and is tried again later: a checkpoint, the removal of a segment.
  virtual void on_warning(const Error& error) = 0;
  // A write or sync failed: nothing more is acknowledged, ever.
  virtual void on_fenced(const Error& error) = 0;
};

// Whether an error of apply is the op's own outcome, and the same each time the op is applied. Any other ends the group.
[[nodiscard]] bool is_op_outcome(const Error& error);

// What a group begins with on this node, beside its log. All of it outlives the group.
struct GroupStart {
  StateWriter& states;                      // of the shard
  View created_view{};                      // that the committed create names
  bool had_log = false;                     // before this start: then it has a record, unless that was lost
  storage::WitnessCell* witness = nullptr;  // where it says what it acknowledged; null: nowhere
};

// Runs the replica of one group: stamps entries as vsr::Replica says, appends them to the log it owns, tells the replica what is durable,
// and applies and answers what that commits, strictly in op order. Nothing is appended before the record that it needs is in the state
// log. Writes a checkpoint after each roll, every kCheckpointIntervalBytes and at close; one that cannot be written leaves the one before
// it in place and is tried again after kCheckpointRetryMin, then less and less often. Pure of threads: everything runs on the group's
// shard, inside its own calls, inside completions of the log and of the state log, or when a timer of the log's options ends.
//
// A replica that has others also hears and answers them (group_peers.cpp): messages come by receive(), leave by ReplicaLinks once their
// gates are open, and it acts when next_deadline() has come. Its log is replicated. Before it lets segments go it has a
// checkpoint of their end for the others (group_transfer.cpp). What is damaged in the log it gets from them (group_mend.cpp).
class GroupHost {
 public:
  // `log` was opened and replayed into `machine`, which outlives the host, as `clock` does; with others, as far as is known to be
  // committed. `peers`: of a replica that has others; null: it is alone.
  GroupHost(std::unique_ptr<log::EntryLog> log, StateMachine& machine, const Clock& clock, const GroupStart& start,
            std::unique_ptr<GroupPeers> peers = nullptr);
  ~GroupHost();
  GroupHost(const GroupHost&) = delete;
  GroupHost& operator=(const GroupHost&) = delete;

  // `done` is answered exactly once, right after the entry was applied, with the outcome of apply. Until then the entry may be lost.
  // Errors with others: node.not_primary or node.stands_still, and nothing has happened; node.undecided, and the entry may be committed all
  // the same. One that begins to lead takes nothing before everything from earlier views is applied: whoever judges a proposal by the state
  // can rely on that.
  void propose(entry::EntryDraft draft, bool must_sync, ProposeDone done) { propose(std::move(draft), must_sync, false, std::move(done)); }
  // The same, and the entry begins a segment: what is before it can go as a whole.
  void propose_with_roll(entry::EntryDraft draft, bool must_sync, ProposeDone done) {
    propose(std::move(draft), must_sync, true, std::move(done));
  }
  // From another replica, through a connection to its newest start that this node has met. `cargo`: what goes with the message, untrusted;
  // an entry that is not the one that the message names is as good as lost.
  void receive(const vsr::Message& message, const Cargo& cargo);
  // Time has come: see next_deadline(), which may move with every call. A replica that is alone has none. With a timer in the log's options
  // the host does it by itself.
  void tick();
  [[nodiscard]] vsr::Instant next_deadline() const { return peers_ && !is_silent() ? replica_.next_deadline() : vsr::Instant::max(); }
  // Whether it is for this replica to judge what is proposed: it leads the group, and has applied all that is older than its reign. One
  // that is alone always does.
  [[nodiscard]] bool leads() const {
    if (!peers_) return true;
    return replica_.leads() && !replica_.standstill() && !begins_anew() && commit_ >= peers_->leads_behind;
  }
  // What propose() answers if it does not, or takes nothing any more.
  [[nodiscard]] Error refusal() const;
  // How often this replica began to lead: what was known of proposals under way in an earlier reign says nothing in this one.
  [[nodiscard]] std::uint64_t reign() const { return peers_ ? peers_->reign : 0; }
  // Whether this node should lead: see vsr::PeerConditions.
  void set_fitness(bool fit);
  [[nodiscard]] const vsr::Replica& replica() const { return replica_; }

  // Writes a checkpoint as soon as one may be written, even if none is due.
  void request_checkpoint();
  // Syncs everything acknowledged so far, if need be with a second sync after the one that runs.
  void flush();
  // Removes the whole segments that hold nothing at or above `floor` and that a checkpoint covers; with others, one that they can have.
  void drop_before(Offset floor);
  // Damage that a scrub or a read of the log has met. With others, what is sealed is made whole again from their copies, from now on until
  // it is, or cannot be; then there is a warning.
  void mend(const Error& damage);
  // A completion for a call on log(). close() waits until it has run, so what it touches is there.
  template <typename T, typename Use>
  [[nodiscard]] log::Completion<T> tracked(Use use) {
    ++calls_;
    return [this, use = std::move(use)](Result<T> outcome) mutable {
      use(std::move(outcome));
      --calls_;
      maybe_finish_close();
    };
  }
  // No propose() after it. Waits for everything in flight, but for no full disk: what has no room gets log.storage_full. Then writes a last
  // checkpoint and closes the log. The error, if any, of that last part; a sync that fails there fences the group like any other. A replica
  // that has others waits for none of them: it is silent from now on, and who has proposed something gets node.undecided.
  void close(std::move_only_function<void(Result<void>)> done);

  [[nodiscard]] View view() const { return replica_.view(); }
  [[nodiscard]] Op commit() const { return commit_; }
  // That follows everything proposed so far.
  [[nodiscard]] Offset next_offset() const;
  // Timestamp of the first entry of the newest segment, one that is on its way too; none without an entry.
  [[nodiscard]] std::optional<TimestampUs> segment_since() const { return segment_since_; }
  [[nodiscard]] const std::optional<Error>& fenced() const { return fenced_; }
  // node.stands_still, with what a person has to do; nothing as long as the group may go on by itself. What propose() answers meanwhile.
  [[nodiscard]] std::optional<Error> standstill() const;
  [[nodiscard]] bool closing() const { return closing_; }
  // What propose() would answer now because of a full disk.
  [[nodiscard]] std::optional<Error> storage_full();
  [[nodiscard]] log::EntryLog& log() { return *log_; }
  [[nodiscard]] const log::EntryLog& log() const { return *log_; }

  // Makes everything that failed in the log the group's end. A log that ended on a full disk has lost nothing that was acknowledged: then
  // only what is in flight hears of it. Idempotent.
  void fence(const Error& error);

 private:
  struct InFlight {
    entry::SharedEntry entry;
    ProposeDone done;
  };
  // Proposed, and without a place in the log so far.
  struct Waiting {
    entry::EntryDraft draft;
    bool must_sync;
    bool begins_segment;
    ProposeDone done;
  };

  void propose(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done);
  [[nodiscard]] GroupDirectory key() const { return {log_->options().group, log_->options().incarnation}; }
  // No time passes for a replica that is alone: it waits for nobody.
  [[nodiscard]] vsr::Instant now() const { return peers_ ? clock_.monotonic() : vsr::Instant{}; }
  void step(const vsr::Event& event);
  void carry_out(const vsr::Effects& effects);
  void on_recorded(const Result<void>& outcome, View view, View log_view);
  [[nodiscard]] bool may_append() const;
  void append(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done);
  bool append_waiting();
  void look_again();
  void on_durable(const Result<void>& outcome);
  [[nodiscard]] bool next_is_committed();
  void drain();
  void store_witness();
  void apply_front();
  [[nodiscard]] bool may_checkpoint() const;
  [[nodiscard]] bool checkpoint_is_due() const;
  void start_flush();
  void maybe_checkpoint();
  void write_checkpoint(bool last);
  void on_checkpoint_written(Result<void> outcome, bool last);
  void try_checkpoint_again();
  void become_fenced(const Error& error);
  void fail_in_flight(const Error& error);
  void maybe_finish_close();
  void finish_close(Result<void> outcome);
  void remove_segments(Offset floor, Op last);
  [[nodiscard]] bool begins_anew() const { return peers_ && peers_->begins_anew; }
  [[nodiscard]] bool is_silent() const { return closing_ || fenced_ || begins_anew(); }

  // group_peers.cpp: of a replica that has others
  void begin_among_others();
  void await_deadline();
  void carry_out_among_others(const vsr::Effects& effects);
  [[nodiscard]] bool next_is_committed_by_others();
  void witness_durable();
  [[nodiscard]] bool sync_to_close();
  [[nodiscard]] bool tell_durable();
  [[nodiscard]] bool append_taken();
  [[nodiscard]] bool cut_log();
  void cut_to(const vsr::OpId& to, std::optional<vsr::LogEpoch> epoch);
  void on_cut(std::optional<vsr::LogEpoch> epoch, const Result<void>& outcome);
  void hold(const vsr::Send& send);
  void release();
  void serve(const vsr::Serving& serving);
  [[nodiscard]] std::vector<entry::SharedEntry> taken(Op first, Op last, std::uint64_t bytes_max) const;
  void read_for(const vsr::Serving& serving, std::uint64_t bytes_max);
  void on_read_for(vsr::Serving serving, std::uint64_t bytes_max, const Result<std::vector<entry::SharedEntry>>& found);
  void let_proposers_down();
  [[nodiscard]] Error not_primary() const;
  [[nodiscard]] Error undecided() const;

  // group_transfer.cpp: of the same
  // As tracked(), for what may come after the host is gone.
  template <typename T, typename Use>
  [[nodiscard]] log::Completion<T> guarded(Use use) {
    return [alive = std::weak_ptr(peers_->alive), done = tracked<T>(std::move(use))](Result<T> outcome) mutable {
      if (!alive.expired()) done(std::move(outcome));
    };
  }
  void keep_for_others();
  void drop_among_others(Offset floor);
  void offer(const vsr::Checkpoint& checkpoint);
  void serve_chunks(const vsr::ServingChunks& serving);
  void on_chunks_read(const vsr::ServingChunks& serving, const Result<ByteVector>& found);
  void stage(const vsr::Staging& staging);
  void on_taken(const U128& digest, const Result<void>& outcome);
  void tell_staged(const U128& digest, bool whole);
  void warn_of_transfer(const Error& error, const char* doing);

  // group_mend.cpp: of the same
  void go_on_mending();
  [[nodiscard]] bool choose_damaged();
  void look_for_damage();
  void on_looked(const Result<log::ScrubStep>& step);
  void ask_for_copies();
  void take_copy(const entry::SharedEntry& copy);
  void put_copies();
  void on_mended(const Result<bool>& outcome);
  void end_mending();
  void put_off_mending();
  void give_up_mending(const Error& error);

  StateMachine& machine_;
  const Clock& clock_;
  StateWriter& states_;
  storage::WitnessCell* witness_;
  const std::unique_ptr<GroupPeers> peers_;  // null: alone
  Op witnessed_;
  vsr::Replica replica_;
  std::size_t recording_ = 0;  // records of the replica that are not durable yet: nothing is appended meanwhile
  Op durable_;                 // as durable as the entries ask for
  Op commit_;                  // of what the replica has committed, what is applied
  std::optional<TimestampUs> segment_since_;
  Fifo<InFlight> in_flight_;             // ops commit_ + 1 …; at most 2 * vsr::kPipelineMax
  Fifo<Waiting> waiting_;                // in order; bounded by the admission of whoever proposes
  std::shared_ptr<char> looking_again_;  // set while a timer runs, which does nothing once this is gone
  std::uint32_t appending_ = 0;          // completions may come inside append(): they wait until it has returned
  bool draining_ = false;
  bool checkpoint_due_ = false;
  std::uint64_t checkpoint_at_bytes_ = kCheckpointIntervalBytes;  // of the log since the last one
  bool checkpointing_ = false;
  std::chrono::seconds checkpoint_retry_ = kCheckpointRetryMin;
  std::shared_ptr<char> checkpoint_timer_;  // as looking_again_
  bool flushing_ = false;
  bool flush_again_ = false;  // asked for while one ran, which may not cover what was appended meanwhile
  bool dropping_ = false;
  std::optional<Offset> drop_next_;  // asked for meanwhile
  std::size_t calls_ = 0;            // tracked ones that have not completed
  bool closing_ = false;
  std::move_only_function<void(Result<void>)> close_done_;
  std::optional<Error> fenced_;
  std::unique_ptr<log::EntryLog> log_;  // last: its destructor answers what is in flight
};

}  // namespace sluice::node
