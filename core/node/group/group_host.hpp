// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "core/base/bytes.hpp"
#include "core/base/clock.hpp"
#include "core/base/ids.hpp"
#include "core/base/lifetime.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/call_tracker.hpp"
#include "core/node/group/checkpointer.hpp"
#include "core/node/group/proposal.hpp"
#include "core/node/group/proposal_queue.hpp"
#include "core/node/group/segment_remover.hpp"
#include "core/node/group/state_machine.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/node/replication/replica_log_writer.hpp"
#include "core/node/replication/state_writer.hpp"
#include "core/storage/witness_file.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

class PeerReplication;

inline constexpr std::uint32_t kLostViewsMax = 1U << 20;  // that a group may have begun, one with each start, before its record was lost

// Whether an error of apply is the op's own outcome, and the same each time the op is applied. Any other ends the group.
[[nodiscard]] bool is_op_outcome(const Error& error);
// Whether the error is a final refusal that a replica with outdated state could have reached wrongly.
[[nodiscard]] bool needs_confirmation(const Error& error);

// What a group begins with on this node, beside its log. All of it outlives the group.
struct GroupStart {
  StateWriter& states;                      // of the shard
  View created_view{};                      // that the committed create names
  bool had_log = false;                     // before this start: then it has a record, unless that was lost
  storage::WitnessCell* witness = nullptr;  // where it says what it acknowledged; null: nowhere
};

// Runs the replica of one group: stamps entries as vsr::Replica says, appends them to the log it owns, tells the replica what is durable,
// and applies and answers what that commits, strictly in op order. Nothing is appended before the record that it needs is in the state
// log. Everything runs on the group's shard: inside its own calls, inside completions of the log and of the state log, or in a timer of the
// log's options.
//
// The host owns the commit loop, fencing and shutdown. ProposalQueue holds the unapplied entries, Checkpointer and SegmentRemover maintain
// the log, and PeerReplication does everything that involves other replicas.
class GroupHost final : private ReplicaLogWriter::Driver {
 public:
  // `log` was opened and replayed into `machine`, which outlives the host, as `clock` does; with others, as far as is known to be
  // committed. `peers`: of a replica that has others; null: it is alone.
  GroupHost(std::unique_ptr<log::EntryLog> log, StateMachine& machine, const Clock& clock, const GroupStart& start,
            std::unique_ptr<GroupPeers> peers = nullptr);
  ~GroupHost() override;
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
  [[nodiscard]] bool leads() const;
  // leads() can be true long after the others have elected a successor. This completes once a quorum has confirmed the view, and the
  // replica has applied the commit that it knew at the call. If it led at the call, its state then includes every write that was
  // acknowledged before. Takes one round trip and writes nothing; a replica that is alone completes inside the call.
  // Errors: node.not_primary, node.stopped, node.fatal.
  void confirm_view(std::move_only_function<void(Result<void>)> done) { confirm_view(replica_.commit(), std::move(done)); }
  // Wraps the completion of a request that is about to be validated. A refusal reaches `done` only after the view is confirmed, and the
  // entries in flight, on which it may depend, are committed. Otherwise `done` gets the error of confirm_view().
  template <typename T>
  [[nodiscard]] std::move_only_function<void(Result<T>)> confirming_refusals(std::move_only_function<void(Result<T>)> done) {
    if (!peers_) return done;
    return [this, done = std::move(done)](Result<T> outcome) mutable {
      if (outcome || !needs_confirmation(outcome.error())) return done(std::move(outcome));
      confirm_view(replica_.head().op, [verdict = std::move(outcome).error(), done = std::move(done)](const Result<void>& view) mutable {
        done(fail(view ? verdict : view.error()));
      });
    };
  }
  // What propose() answers if the replica does not lead, or takes nothing any more.
  [[nodiscard]] Error refusal() const;
  // How often this replica began to lead: what was known of proposals under way in an earlier reign says nothing in this one.
  [[nodiscard]] std::uint64_t reign() const;
  // Whether this node should lead: see vsr::PeerConditions.
  void set_fitness(bool fit);
  // Stops the replica's timer if it has nothing to send, write or repair, and returns whether it did. Any event restarts the timer.
  bool pause_if_idle();
  [[nodiscard]] bool is_paused() const;
  [[nodiscard]] const vsr::Replica& replica() const { return replica_; }

  // Writes a checkpoint as soon as one may be written, even if none is due.
  void request_checkpoint();
  // Syncs everything acknowledged so far, if need be with a second sync after the one that runs.
  void flush();
  // Removes the whole segments that hold nothing at or above `floor` and that a checkpoint covers; with others, one that they can have.
  // Entries after `last` stay.
  void drop_before(Offset floor, Op last = Op(UINT64_MAX)) { remover_.drop_before(floor, last); }
  // Damage that a scrub or a read of the log has met. With others, what is sealed is made whole again from their copies, from now on until
  // it is, or cannot be; then there is a warning.
  void mend(const Error& damage);
  // A completion for a call on log(). close() waits until it has run, so what it touches is there.
  template <typename T, typename Use>
  [[nodiscard]] log::Completion<T> tracked(Use use) {
    return calls_.tracked<T>(std::move(use));
  }
  // No propose() after it. Waits for everything in flight, but for no full disk: what has no room gets log.storage_full. Then writes a last
  // checkpoint and closes the log. The error, if any, of that last part; a sync that fails there fences the group like any other. A replica
  // that has others waits for none of them: it is silent from now on, and who has proposed something gets node.undecided.
  void close(std::move_only_function<void(Result<void>)> done);

  [[nodiscard]] View view() const { return replica_.view(); }
  [[nodiscard]] Op commit() const { return proposals_.applied(); }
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
  // True while this backup falls behind because its disk is full.
  [[nodiscard]] bool lacks_space() const;
  [[nodiscard]] log::EntryLog& log() { return *log_; }
  [[nodiscard]] const log::EntryLog& log() const { return *log_; }

  // Makes everything that failed in the log the group's end. A log that ended on a full disk has lost nothing that was acknowledged: then
  // only what is in flight hears of it. Idempotent.
  void fence(const Error& error) override;

 private:
  // ReplicaLogWriter::Driver
  void step(const vsr::Event& event) override;
  void drain() override;
  [[nodiscard]] bool is_stopped() const override { return closing_ || fenced_; }
  [[nodiscard]] bool is_silent() const override;
  [[nodiscard]] bool is_recording() const override { return recording_ != 0; }
  void store_witness() override;
  void on_active_segment(std::optional<TimestampUs> since) override { segment_since_ = since; }
  void on_durable(const Result<void>& outcome) override;

  void propose(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done);
  void confirm_view(Op op, std::move_only_function<void(Result<void>)> done);
  [[nodiscard]] GroupDirectory key() const { return {log_->options().group, log_->options().incarnation}; }
  // No time passes for a replica that is alone: it waits for nobody.
  [[nodiscard]] vsr::Instant now() const { return peers_ ? clock_.monotonic() : vsr::Instant{}; }
  void carry_out(const vsr::Effects& effects);
  void on_recorded(const Result<void>& outcome, View view, View log_view);
  [[nodiscard]] bool may_append() const;
  void append(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done);
  bool append_waiting();
  void look_again();
  [[nodiscard]] bool next_is_committed();
  void apply_front();
  void start_flush();
  void maybe_checkpoint();
  void write_checkpoint(bool last);
  void become_fenced(const Error& error);
  void maybe_finish_close();
  void finish_close(Result<void> outcome);

  StateMachine& machine_;
  const Clock& clock_;
  StateWriter& states_;
  storage::WitnessCell* witness_;
  std::unique_ptr<log::EntryLog> log_;  // ~GroupHost destroys it first, because that completes the calls in flight
  vsr::Replica replica_;
  ProposalQueue proposals_;
  CallTracker calls_;
  Checkpointer checkpointer_;
  const std::unique_ptr<PeerReplication> peers_;  // null: alone
  SegmentRemover remover_;

  Op witnessed_;
  std::size_t recording_ = 0;        // records of the replica that are not durable yet: nothing is appended meanwhile
  std::optional<Error> unrecorded_;  // why a record will never be durable
  Op durable_;                       // as durable as the entries ask for; only without peers
  std::optional<TimestampUs> segment_since_;
  bool looking_again_ = false;   // a timer runs
  std::uint32_t appending_ = 0;  // completions may come inside append(): they wait until it has returned
  bool draining_ = false;
  bool flushing_ = false;
  bool flush_again_ = false;  // asked for while one ran, which may not cover what was appended meanwhile
  bool closing_ = false;
  bool synced_to_close_ = false;
  std::move_only_function<void(Result<void>)> close_done_;
  std::optional<Error> fenced_;
  Lifetime lifetime_;
};

}  // namespace sluice::node
