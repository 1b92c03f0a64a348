// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/group_host.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/replication/peer_replication.hpp"
#include "core/node/replication/replica_errors.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

std::unexpected<Error> stopped_error() {
  return fail(Errc::kStopped, "the partition or catalog is shutting down");
}

// Of the step under way on this thread: too large for each group to have its own.
vsr::Effects& step_effects() {
  static thread_local vsr::Effects effects;
  return effects;
}

// A replica that is alone has committed all of its log, and its view is the highest that anything here names: nobody else can know of
// another. What a power loss took nobody can give back either; the log has judged that, so the replica is in no doubt.
vsr::Replica replica_alone(const log::EntryLog& log, const GroupStart& start) {
  const log::LogOptions& options = log.options();
  const vsr::ReplicaConfig config{
      .self = vsr::ReplicaIndex(0), .quorums = *vsr::Quorums::of(1), .root_id = entry::root_identity(options.group, options.incarnation)};
  const auto recorded = start.states.find({options.group, options.incarnation});
  const log::LogHead head = log.head();
  const bool is_new = head.op == Op(0) && !start.had_log;
  if (!recorded && is_new) return {config, start.created_view};
  // Without an entry, behind a checkpoint, nothing but its id is left of the newest one.
  vsr::Header newest{.op = head.op, .view = start.created_view, .id = head.id, .parent = {}};
  if (log.found()) newest = vsr::header_of(*log.found());
  const View named = std::max(start.created_view, newest.view);
  // Entries of views that nothing names any more may have been lost with the record: none of them may come a second time.
  const View view = recorded ? std::max(named, recorded->view) : named + kLostViewsMax;
  vsr::Recovered found{.view = view, .log_view = view, .commit = head.op, .doubtful_to = {}};
  if (head.op != Op(0)) found.log_headers = {&newest, 1};
  return {config, found};
}

}  // namespace

bool is_op_outcome(const Error& error) {
  return error.kind() != ErrorKind::kCorrupt && error.kind() != ErrorKind::kGiveUp;
}

bool needs_confirmation(const Error& error) {
  const ErrorKind kind = error.kind();
  if (kind != ErrorKind::kConflict && kind != ErrorKind::kNotFound && kind != ErrorKind::kInvalidInput) return false;
  // A refusal that is in the log was confirmed by its commit.
  return std::ranges::none_of(error.context(), [](const auto& item) { return item.first == kRefusedAsOp; });
}

GroupHost::GroupHost(std::unique_ptr<log::EntryLog> log, StateMachine& machine, const Clock& clock, const GroupStart& start,
                     std::unique_ptr<GroupPeers> peers)
    : machine_(machine),
      clock_(clock),
      states_(start.states),
      witness_(start.witness),
      log_(std::move(log)),
      replica_(peers ? peers->found.replica() : replica_alone(*log_, start)),
      proposals_(peers ? peers->found.applied() : log_->head().op),
      calls_([this] { maybe_finish_close(); }),
      checkpointer_(*log_, machine, [this] { request_checkpoint(); }),
      peers_(peers ? std::make_unique<PeerReplication>(std::move(*peers), *log_, machine, static_cast<Driver&>(*this), replica_, proposals_,
                                                       calls_, clock)
                   : nullptr),
      remover_(*log_, machine, *this, proposals_, calls_, peers_ ? &peers_->transfer() : nullptr),
      durable_(log_->head().op),
      segment_since_(log_->active_since()) {
  vsr::Effects& effects = step_effects();
  replica_.start(now(), effects);
  carry_out(effects);
  // Offsets that may have been given out before an unclean stop are not given out again. Where there are others they decide what was.
  if (const auto from = log_->mint_from(); from && !peers_)
    proposals_.push_waiting({entry::EntryDraft::gap(*from), true, false, [](Result<Proposed>) {}});
  if (peers_) peers_->after_step();
  drain();
}

GroupHost::~GroupHost() {
  closing_ = true;
  auto close_done = std::exchange(close_done_, {});
  states_.forget(key());
  if (peers_) peers_->fail_confirmations(stopped_error().error());
  checkpointer_.abandon();
  log_.reset();
  proposals_.fail_all(stopped_error().error());
  if (close_done) close_done(stopped_error());
}

void GroupHost::receive(const vsr::Message& message, const Cargo& cargo) {
  if (peers_) peers_->receive(message, cargo);
}

void GroupHost::tick() {
  if (peers_) peers_->tick();
}

void GroupHost::mend(const Error& damage) {
  if (peers_) peers_->mend(damage);
}

void GroupHost::set_fitness(bool fit) {
  if (!peers_ || is_silent()) return;
  step(vsr::Fitness{.fit = fit});
  drain();
}

bool GroupHost::leads() const {
  return !peers_ || peers_->leads();
}

void GroupHost::confirm_view(Op op, std::move_only_function<void(Result<void>)> done) {
  if (is_silent()) return done(fail(refusal()));
  if (!peers_) return done({});
  peers_->confirm_view(op, std::move(done));
}

std::uint64_t GroupHost::reign() const {
  return peers_ ? peers_->term() : 0;
}

bool GroupHost::is_silent() const {
  return is_stopped() || (peers_ && peers_->must_reopen());
}

std::optional<Error> GroupHost::standstill() const {
  return unrecoverable_error(replica_, log_->options());
}

void GroupHost::step(const vsr::Event& event) {
  vsr::Effects& effects = step_effects();
  replica_.step(now(), event, effects);
  carry_out(effects);
  if (peers_) peers_->after_step();
}

void GroupHost::carry_out(const vsr::Effects& effects) {
  if (peers_) {
    peers_->carry_out(effects);
  } else {
    SLUICE_ASSERT(effects.sends().empty() && !effects.truncate && !effects.install, "a replica that is alone has {} messages",
                  effects.sends().size());
  }
  if (!effects.persist) return;
  ++recording_;
  // Last: whoever is told of it inside the call may step again.
  states_.write(key(), *effects.persist,
                [this, view = effects.persist->view, log_view = effects.persist->log_view](const Result<void>& outcome) {
                  on_recorded(outcome, view, log_view);
                });
}

void GroupHost::on_recorded(const Result<void>& outcome, View view, View log_view) {
  --recording_;
  if (!outcome) {
    unrecorded_ = outcome.error();
    return fence(outcome.error());
  }
  if (peers_) peers_->on_recorded(view, log_view);
  drain();
  if (peers_ && peers_->must_reopen() && recording_ == 0 && !closing_) machine_.on_begins_anew();
  maybe_finish_close();
}

std::optional<Error> GroupHost::storage_full() {
  if (fenced_ || closing_) return std::nullopt;
  if (recording_ != 0 && states_.full()) return states_.full();
  return log_->storage_full();
}

bool GroupHost::lacks_space() const {
  return peers_ && peers_->lacks_space();
}

Offset GroupHost::next_offset() const {
  // What others have sent may wait for a record before it goes into the log.
  const bool ahead_of_log = peers_ && proposals_.has_in_flight();
  return proposals_.offset_after_waiting(ahead_of_log ? proposals_.at(proposals_.last()).header().next_offset : log_->head().next_offset);
}

Error GroupHost::refusal() const {
  if (fenced_) return *fenced_;
  return closing_ ? stopped_error().error() : not_primary_error(replica_, log_->options());
}

void GroupHost::propose(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done) {
  if (fenced_ || closing_ || !leads()) return done(fail(refusal()));
  if (auto full = storage_full()) return done(fail(std::move(*full)));
  if (fenced_) return done(fail(*fenced_));
  // Waiting proposals fail together when the view ends, so the entry is stamped at this offset or not at all.
  if (const entry::EntryHeader& header = draft.header(); header.has(entry::flag::kImported) && header.base_offset != next_offset()) {
    return done(fail(partition::Errc::kEndMoved,
                     fmt::format("the imported records begin at {}, but the partition ends at {}", header.base_offset, next_offset())));
  }
  if (!proposals_.has_waiting() && may_append()) {
    append(std::move(draft), must_sync, begins_segment, std::move(done));
  } else {
    if (begins_segment) segment_since_ = clock_.wall();
    proposals_.push_waiting({std::move(draft), must_sync, begins_segment, std::move(done)});
  }
  drain();
}

bool GroupHost::may_append() const {
  // The stamp continues the log, so what the replica has taken is in it first.
  if (peers_ && !peers_->may_append()) return false;
  return (recording_ == 0 || SLUICE_MUTATED(kAppendedBeforeRecord)) && replica_.can_prepare();
}

void GroupHost::append(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done) {
  entry::EntryStamp stamp = log_->next_stamp(draft, clock_.wall(), must_sync);
  stamp.view = replica_.view();
  stamp.commit = replica_.commit();
  stamp.first_of_segment = stamp.first_of_segment || (begins_segment && !SLUICE_MUTATED(kPurgeWithoutRoll));
  if (stamp.first_of_segment) segment_since_ = stamp.timestamp;
  entry::SharedEntry entry = std::move(draft).stamp(stamp);
  proposals_.push(entry, std::move(done));
  step(vsr::Proposed{vsr::header_of(entry.header())});
  if (peers_) return;  // appended like what comes from others
  ++appending_;
  log_->append(std::move(entry), [this](const Result<void>& outcome) { on_durable(outcome); });
  --appending_;
}

// Whether one found its place.
bool GroupHost::append_waiting() {
  if (!proposals_.has_waiting() || !may_append()) return false;
  if (log_->storage_full()) {
    look_again();
    return false;
  }
  ProposalQueue::Waiting next = proposals_.pop_waiting();
  append(std::move(next.draft), next.must_sync, next.begins_segment, std::move(next.done));
  return true;
}

// Nobody else may come to see that a full disk has room again.
void GroupHost::look_again() {
  const auto& after = log_->options().after;
  if (!after || proposals_.has_in_flight() || looking_again_) return;
  looking_again_ = true;
  after(log::kFullRetryInterval, lifetime_.guard([this] {
    looking_again_ = false;
    drain();
  }));
}

void GroupHost::on_durable(const Result<void>& outcome) {
  if (fenced_) return;
  if (!outcome && peers_ && outcome.error().is(log::Errc::kTruncated)) return;
  if (!outcome) return fence(outcome.error());
  // The others of the same flush are told after this one.
  if (!peers_) durable_ = std::max(durable_, log_->acknowledged_op());
  drain();
}

bool GroupHost::next_is_committed() {
  if (peers_) {
    if (const Op limit = peers_->advance(); commit() >= limit) return false;
    // A checkpoint covers only locally durable entries. If the peers were always faster it would never start, so applying waits for it.
    return commit() < log_->acknowledged_op() || !checkpointer_.is_pending(commit());
  }
  if (!proposals_.has_in_flight()) return false;
  if (durable_ > replica_.commit()) {
    const entry::EntryHeader& newest = proposals_.at(durable_).header();
    step(vsr::EntryDurable{.entry = {newest.op, newest.identity}, .epoch = replica_.epoch()});
  }
  return commit() < replica_.commit() || SLUICE_MUTATED(kAppliedBeforeDurable);
}

bool GroupHost::pause_if_idle() {
  return peers_ && recording_ == 0 && peers_->pause_if_idle();
}

bool GroupHost::is_paused() const {
  return peers_ && peers_->is_paused();
}

void GroupHost::drain() {
  // A proposer's answer may propose again: the outer loop takes what becomes durable meanwhile.
  if (draining_ || appending_ != 0) return;
  draining_ = true;
  bool applied = false;
  do {
    while (!fenced_ && next_is_committed()) {
      apply_front();
      applied = true;
    }
  } while (!fenced_ && append_waiting());
  draining_ = false;
  if (fenced_) return maybe_finish_close();
  if (applied) machine_.on_commit();
  if (peers_) peers_->report_progress();
  // With others the disk may only now have what was applied before.
  if (applied || peers_) maybe_checkpoint();
  if (applied) maybe_finish_close();
}

// Once for everything that one flush made durable: before its first answer, and before a reader can see it.
void GroupHost::store_witness() {
  const log::LogHead head = log_->acknowledged();
  witnessed_ = head.op;
  if (witness_ == nullptr) return;
  const log::LogOptions& log = log_->options();
  witness_->store({log.group, log.incarnation, head.op, head.id, peers_ ? commit() : head.op});
}

void GroupHost::apply_front() {
  auto [next, done] = proposals_.pop();
  const entry::EntryHeader& header = next.header();
  if (peers_) peers_->transfer().before_apply(header);
  if (header.op > witnessed_ && !peers_ && !SLUICE_MUTATED(kWitnessAfterAnswer)) store_witness();
  // The state after a roll is what a later start wants: it reads the checkpoint and the active segment.
  if (header.has(entry::flag::kFirstOfSegment) && header.op > Op(1)) checkpointer_.request();
  const Proposed proposed{header.op, header.base_offset, header.next_offset};
  const Result<void> outcome = machine_.apply(next.view);
  if (peers_) log_->commit(commit());
  // Nobody waits here for what another replica has proposed.
  if (outcome) {
    if (done) done(proposed);
    return;
  }
  if (done) done(fail(outcome.error()));
  if (!is_op_outcome(outcome.error())) fence(outcome.error());
}

void GroupHost::request_checkpoint() {
  checkpointer_.request();
  maybe_checkpoint();
}

void GroupHost::maybe_checkpoint() {
  if (is_silent() || !checkpointer_.take_due(commit())) return;
  write_checkpoint(false);
  if (peers_) drain();  // what has waited for it: see next_is_committed
}

void GroupHost::write_checkpoint(bool last) {
  checkpointer_.write(commit(), [this, last](Result<void> outcome) {
    if (!outcome && log_->fenced()) fence(outcome.error());
    if (last && !outcome && !fenced_) return finish_close(std::move(outcome));
    maybe_checkpoint();
    maybe_finish_close();
  });
}

void GroupHost::flush() {
  if (fenced_ || closing_) return;
  if (flushing_) {
    flush_again_ = true;
    return;
  }
  start_flush();
}

void GroupHost::start_flush() {
  flushing_ = true;
  flush_again_ = false;
  log_->sync([this](Result<void> outcome) {
    flushing_ = false;
    if (!log_) return;  // the host is being destroyed
    if (!outcome) fence(outcome.error());
    if (flush_again_ && log_->unsynced_bytes() > 0) flush();
    maybe_finish_close();
  });
}

void GroupHost::fence(const Error& error) {
  // After close, and while the log is destroyed, everybody hears log.stopped: that is no fault.
  if (fenced_ || (closing_ && !close_done_)) return;
  if (error.is(log::Errc::kStorageFull)) {
    proposals_.fail_all(error);
  } else {
    become_fenced(error);
  }
  maybe_finish_close();
}

void GroupHost::become_fenced(const Error& error) {
  fenced_ = Error(Errc::kFatal, fmt::format("replication group {} stopped after a fatal error: {}", log_->options().group, error.message()))
                .with("directory", log_->options().directory)
                .with("cause", std::string(error.code()));
  for (const auto& [key, value] : error.context()) fenced_->with(key, value);
  if (peers_) {
    peers_->on_fenced();
  } else {
    step(vsr::Fenced{});
  }
  // The process first: whoever hears of the failure may look for its cause there.
  if (!SLUICE_MUTATED(kFatalToldLast)) machine_.on_fenced(*fenced_);
  proposals_.fail_all(*fenced_);
  if (peers_) peers_->fail_confirmations(*fenced_);
  if (SLUICE_MUTATED(kFatalToldLast)) machine_.on_fenced(*fenced_);
}

void GroupHost::close(std::move_only_function<void(Result<void>)> done) {
  SLUICE_ASSERT(!closing_);
  closing_ = true;
  close_done_ = std::move(done);
  if (peers_) proposals_.fail_all(outcome_unknown_error(log_->options().group));
  if (peers_) peers_->fail_confirmations(stopped_error().error());
  log_->stop_waiting();
  states_.stop_waiting_for_room(key());
  maybe_finish_close();
}

void GroupHost::maybe_finish_close() {
  if (!close_done_ || draining_ || checkpointer_.is_writing() || flushing_ || !calls_.idle()) return;
  if (fenced_) return finish_close(fail(*fenced_));
  if (proposals_.has_in_flight() || (recording_ != 0 && (peers_ || proposals_.has_waiting()))) return;
  if (proposals_.has_waiting()) {
    // Only a full disk can be in their way.
    const auto full = log_->storage_full();
    if (!full) return drain();
    proposals_.fail_all(*full);
  }
  if (const auto ended = log_->fenced()) return finish_close(fail(*ended));
  // The last checkpoint covers the applied entries, which may be durable only on the peers so far.
  if (peers_ && commit() > log_->acknowledged_op() && !std::exchange(synced_to_close_, true)) return start_flush();
  if (checkpointer_.can_write(commit())) return write_checkpoint(true);
  finish_close({});
}

void GroupHost::finish_close(Result<void> outcome) {
  if (!close_done_) return;
  // A log that ends as it should is in no doubt any more, so that has to be in the record.
  if (peers_ && unrecorded_) return std::exchange(close_done_, {})(fail(*unrecorded_));
  log_->close([this, done = std::exchange(close_done_, {}), outcome = std::move(outcome)](Result<void> closed) mutable {
    if (SLUICE_MUTATED(kCleanExitOverLoss)) closed = {};
    // Acknowledged bytes that this sync did not make durable are lost like those of any other.
    if (!closed && log_ && log_->fenced() && !fenced_ && !closed.error().is(log::Errc::kStorageFull)) {
      become_fenced(closed.error());
      return done(fail(*fenced_));
    }
    done(outcome ? std::move(closed) : std::move(outcome));
  });
}

}  // namespace sluice::node
