// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/group_host.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

std::unexpected<Error> stopped_error() {
  return fail(Errc::kStopped, "the group is closing");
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

GroupHost::GroupHost(std::unique_ptr<log::EntryLog> log, StateMachine& machine, const Clock& clock, const GroupStart& start,
                     std::unique_ptr<GroupPeers> peers)
    : machine_(machine),
      clock_(clock),
      states_(start.states),
      witness_(start.witness),
      peers_(std::move(peers)),
      replica_(peers_ ? peers_->found.replica() : replica_alone(*log, start)),
      durable_(log->head().op),
      commit_(peers_ ? peers_->found.applied() : durable_),
      segment_since_(log->active_since()),
      log_(std::move(log)) {
  if (peers_) begin_among_others();
  vsr::Effects& effects = step_effects();
  replica_.start(now(), effects);
  carry_out(effects);
  // Offsets that may have been given out before an unclean stop are not given out again. Where there are others they decide what was.
  if (const auto from = log_->mint_from(); from && !peers_)
    waiting_.emplace_back(entry::EntryDraft::gap(*from), true, false, [](Result<Proposed>) {});
  if (peers_) await_deadline();
  drain();
}

GroupHost::~GroupHost() {
  closing_ = true;
  auto close_done = std::exchange(close_done_, {});
  states_.forget(key());
  log_.reset();
  fail_in_flight(stopped_error().error());
  if (close_done) close_done(stopped_error());
}

void GroupHost::step(const vsr::Event& event) {
  vsr::Effects& effects = step_effects();
  replica_.step(now(), event, effects);
  carry_out(effects);
  if (!peers_) return;
  let_proposers_down();
  await_deadline();
}

void GroupHost::carry_out(const vsr::Effects& effects) {
  if (peers_) {
    carry_out_among_others(effects);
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
    if (peers_) peers_->unrecorded = outcome.error();
    return fence(outcome.error());
  }
  if (peers_) {
    peers_->proof.recorded = true;
    peers_->proof.view = view;
    peers_->proof.log_view = log_view;
    witness_durable();
  }
  drain();
  if (begins_anew() && recording_ == 0 && !closing_) machine_.on_begins_anew();
  maybe_finish_close();
}

std::optional<Error> GroupHost::storage_full() {
  if (fenced_ || closing_) return std::nullopt;
  if (recording_ != 0 && states_.full()) return states_.full();
  return log_->storage_full();
}

Offset GroupHost::next_offset() const {
  // What others have sent may wait for a record before it goes into the log.
  Offset next = peers_ && !in_flight_.empty() ? in_flight_[in_flight_.size() - 1].entry.header().next_offset : log_->head().next_offset;
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    const Waiting& item = waiting_[i];
    next = item.draft.kind() == entry::EntryKind::kGap ? item.draft.header().next_offset : next + item.draft.message_count();
  }
  return next;
}

Error GroupHost::refusal() const {
  if (fenced_) return *fenced_;
  return closing_ ? stopped_error().error() : not_primary();
}

void GroupHost::propose(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done) {
  if (fenced_ || closing_ || !leads()) return done(fail(refusal()));
  if (auto full = storage_full()) return done(fail(std::move(*full)));
  if (fenced_) return done(fail(*fenced_));
  if (waiting_.empty() && may_append()) {
    append(std::move(draft), must_sync, begins_segment, std::move(done));
  } else {
    if (begins_segment) segment_since_ = clock_.wall();
    waiting_.emplace_back(std::move(draft), must_sync, begins_segment, std::move(done));
  }
  drain();
}

bool GroupHost::may_append() const {
  // The stamp continues the log, so what the replica has taken is in it first.
  if (peers_ && (peers_->cutting || log_->head().op != replica_.held())) return false;
  return (recording_ == 0 || SLUICE_MUTATED(kAppendedBeforeRecord)) && replica_.can_prepare();
}

void GroupHost::append(entry::EntryDraft draft, bool must_sync, bool begins_segment, ProposeDone done) {
  entry::EntryStamp stamp = log_->next_stamp(draft, clock_.wall(), must_sync);
  stamp.view = replica_.view();
  stamp.commit = replica_.commit();
  stamp.first_of_segment = stamp.first_of_segment || (begins_segment && !SLUICE_MUTATED(kPurgeWithoutRoll));
  if (stamp.first_of_segment) segment_since_ = stamp.timestamp;
  entry::SharedEntry entry = std::move(draft).stamp(stamp);
  in_flight_.emplace_back(entry, std::move(done));
  step(vsr::Proposed{vsr::header_of(entry.header())});
  if (peers_) return;  // appended like what comes from others
  ++appending_;
  log_->append(std::move(entry), [this](const Result<void>& outcome) { on_durable(outcome); });
  --appending_;
}

// Whether one found its place.
bool GroupHost::append_waiting() {
  if (waiting_.empty() || !may_append()) return false;
  if (log_->storage_full()) {
    look_again();
    return false;
  }
  Waiting next = std::move(waiting_.front());
  waiting_.pop_front();
  append(std::move(next.draft), next.must_sync, next.begins_segment, std::move(next.done));
  return true;
}

// Nobody else may come to see that a full disk has room again.
void GroupHost::look_again() {
  const auto& after = log_->options().after;
  if (!after || !in_flight_.empty() || looking_again_) return;
  looking_again_ = std::make_shared<char>();
  after(log::kFullRetryInterval, [this, wanted = std::weak_ptr(looking_again_)] {
    if (wanted.expired()) return;
    looking_again_.reset();
    drain();
  });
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
  if (peers_) return next_is_committed_by_others();
  if (in_flight_.empty()) return false;
  if (durable_ > replica_.commit()) {
    SLUICE_ASSERT(durable_ > commit_ && durable_ - commit_ <= in_flight_.size(), "op {} is durable, commit {}, {} in flight", durable_,
                  commit_, in_flight_.size());
    const entry::EntryHeader& newest = in_flight_[durable_ - commit_ - 1].entry.header();
    step(vsr::EntryDurable{.entry = {newest.op, newest.identity}, .epoch = replica_.epoch()});
  }
  return commit_ < replica_.commit() || SLUICE_MUTATED(kAppliedBeforeDurable);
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
  witness_->store({log.group, log.incarnation, head.op, head.id, peers_ ? commit_ : head.op});
}

void GroupHost::apply_front() {
  const entry::EntryHeader& header = in_flight_.front().entry.header();
  if (peers_ && header.has(entry::flag::kFirstOfSegment)) keep_for_others();
  if (header.op > witnessed_ && !peers_ && !SLUICE_MUTATED(kWitnessAfterAnswer)) store_witness();
  commit_ = header.op;
  // The state after a roll is what a later start wants: it reads the checkpoint and the active segment.
  if (header.has(entry::flag::kFirstOfSegment) && header.op > Op(1)) checkpoint_due_ = true;
  const Proposed proposed{header.op, header.base_offset, header.next_offset};
  const Result<void> outcome = machine_.apply(in_flight_.front().entry.view);
  if (peers_) peers_->last_applied = header;
  // Out of the way before the answer, which may propose again.
  ProposeDone done = std::move(in_flight_.front().done);
  in_flight_.pop_front();
  if (peers_) log_->commit(commit_);
  // Nobody waits here for what another replica has proposed.
  if (outcome) {
    if (done) done(proposed);
    return;
  }
  if (done) done(fail(outcome.error()));
  if (!is_op_outcome(outcome.error())) fence(outcome.error());
}

void GroupHost::request_checkpoint() {
  checkpoint_due_ = true;
  maybe_checkpoint();
}

// What a quorum of others has committed may not be durable here yet.
bool GroupHost::may_checkpoint() const {
  return machine_.may_checkpoint() && commit_ <= log_->acknowledged_op();
}

bool GroupHost::checkpoint_is_due() const {
  return checkpoint_due_ || log_->bytes_since_checkpoint() >= checkpoint_at_bytes_;
}

void GroupHost::maybe_checkpoint() {
  if (checkpointing_ || is_silent() || !may_checkpoint() || !checkpoint_is_due()) return;
  checkpoint_due_ = false;
  if (commit_ <= log_->checkpoint_op()) return machine_.on_checkpoint();
  write_checkpoint(false);
  if (peers_) drain();  // what has waited for it: see next_is_committed_by_others
}

void GroupHost::write_checkpoint(bool last) {
  checkpointing_ = true;
  log_->write_checkpoint(commit_, machine_.encode_checkpoint(),
                         [this, last](Result<void> outcome) { on_checkpoint_written(std::move(outcome), last); });
}

void GroupHost::on_checkpoint_written(Result<void> outcome, bool last) {
  checkpointing_ = false;
  if (!log_) return;  // the host is being destroyed
  checkpoint_at_bytes_ = kCheckpointIntervalBytes;
  if (outcome) {
    checkpoint_timer_.reset();
    checkpoint_retry_ = kCheckpointRetryMin;
    machine_.on_checkpoint();
  } else if (log_->fenced()) {
    fence(outcome.error());
  } else {
    checkpoint_at_bytes_ += log_->bytes_since_checkpoint();
    machine_.on_warning(Error(outcome.error()).with("while", "writing a checkpoint"));
    if (!SLUICE_MUTATED(kCheckpointGivenUp)) try_checkpoint_again();
  }
  if (last && !outcome && !fenced_) return finish_close(std::move(outcome));
  maybe_checkpoint();
  maybe_finish_close();
}

// A full disk gets room again, and nobody may append meanwhile.
void GroupHost::try_checkpoint_again() {
  const auto& after = log_->options().after;
  if (!after) return;
  checkpoint_timer_ = std::make_shared<char>();
  after(checkpoint_retry_, [this, wanted = std::weak_ptr(checkpoint_timer_)] {
    if (!wanted.expired()) request_checkpoint();
  });
  checkpoint_retry_ = std::min(2 * checkpoint_retry_, kCheckpointRetryMax);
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

void GroupHost::drop_before(Offset floor) {
  if (is_silent()) return;
  if (dropping_) {
    drop_next_ = floor;
    return;
  }
  if (peers_) return drop_among_others(floor);
  remove_segments(floor, commit_);
}

void GroupHost::remove_segments(Offset floor, Op last) {
  dropping_ = true;
  log_->drop_before(floor, last, tracked<std::size_t>([this, floor](Result<std::size_t> dropped) {
                      dropping_ = false;
                      const auto next = std::exchange(drop_next_, std::nullopt);
                      // What could not be removed is first in line after the next checkpoint.
                      if (!dropped) return machine_.on_warning(Error(dropped.error()).with("while", "removing old segments"));
                      if (next || *dropped == log::kDropSegmentsMax) drop_before(next.value_or(floor));
                    }));
}

void GroupHost::fence(const Error& error) {
  // After close, and while the log is destroyed, everybody hears log.stopped: that is no fault.
  if (fenced_ || (closing_ && !close_done_)) return;
  if (error.is(log::Errc::kStorageFull)) {
    fail_in_flight(error);
  } else {
    become_fenced(error);
  }
  maybe_finish_close();
}

void GroupHost::become_fenced(const Error& error) {
  fenced_ = Error(Errc::kFatal, fmt::format("group {} is fenced: {}", log_->options().group, error.message()))
                .with("directory", log_->options().directory)
                .with("cause", std::string(error.code()));
  for (const auto& [key, value] : error.context()) fenced_->with(key, value);
  step(vsr::Fenced{});
  if (peers_) peers_->outbox.clear();
  // The process first: whoever hears of the failure may look for its cause there.
  if (!SLUICE_MUTATED(kFatalToldLast)) machine_.on_fenced(*fenced_);
  fail_in_flight(*fenced_);
  if (SLUICE_MUTATED(kFatalToldLast)) machine_.on_fenced(*fenced_);
}

void GroupHost::fail_in_flight(const Error& error) {
  const auto fail_all = [&error](auto items) {
    for (; !items.empty(); items.pop_front()) {
      if (items.front().done) items.front().done(fail(error));
    }
  };
  auto never_appended = std::exchange(waiting_, {});
  auto never_told = peers_ ? std::exchange(peers_->let_down, {}) : std::vector<ProposeDone>();
  // In the order in which they proposed.
  for (ProposeDone& done : never_told) done(fail(error));
  fail_all(std::exchange(in_flight_, {}));
  fail_all(std::move(never_appended));
}

void GroupHost::close(std::move_only_function<void(Result<void>)> done) {
  SLUICE_ASSERT(!closing_);
  closing_ = true;
  close_done_ = std::move(done);
  if (peers_) fail_in_flight(undecided());
  log_->stop_waiting();
  states_.stop_waiting_for_room(key());
  maybe_finish_close();
}

void GroupHost::maybe_finish_close() {
  if (!close_done_ || draining_ || checkpointing_ || flushing_ || calls_ != 0) return;
  if (fenced_) return finish_close(fail(*fenced_));
  if (!in_flight_.empty() || (recording_ != 0 && (peers_ || !waiting_.empty()))) return;
  if (!waiting_.empty()) {
    // Only a full disk can be in their way.
    const auto full = log_->storage_full();
    if (!full) return drain();
    fail_in_flight(*full);
  }
  if (const auto ended = log_->fenced()) return finish_close(fail(*ended));
  if (peers_ && sync_to_close()) return;
  if (commit_ > log_->checkpoint_op() && may_checkpoint()) return write_checkpoint(true);
  finish_close({});
}

void GroupHost::finish_close(Result<void> outcome) {
  if (!close_done_) return;
  // A log that ends as it should is in no doubt any more, so that has to be in the record.
  if (peers_ && peers_->unrecorded) return std::exchange(close_done_, {})(fail(*peers_->unrecorded));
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
