// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/peer_replication.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/base/mutation.hpp"
#include "core/log/repair/mend.hpp"
#include "core/node/replication/replica_errors.hpp"

namespace sluice::node {
namespace {

// The header of the entry that accompanies the message, or null.
const vsr::Header* header_of_cargo(const vsr::Message& message) {
  if (const auto* prepare = std::get_if<vsr::Prepare>(&message.body)) return &prepare->header;
  if (const auto* repair = std::get_if<vsr::RepairEntry>(&message.body)) return &repair->header;
  return nullptr;
}

}  // namespace

PeerReplication::PeerReplication(GroupPeers peers, log::EntryLog& log, StateMachine& machine, ReplicaLogWriter::Driver& driver,
                                 const vsr::Replica& replica, ProposalQueue& proposals, CallTracker& calls, const Clock& clock)
    : log_(log),
      machine_(machine),
      driver_(driver),
      replica_(replica),
      proposals_(proposals),
      clock_(clock),
      links_(peers.links),
      outbox_(peers.links, peers.found.config.self),
      writer_(log, driver, replica, proposals),
      server_(log, driver, proposals, outbox_, [this](const Error& error) { on_read_error(error); }),
      transfer_(log, machine, driver, calls, outbox_, std::move(peers.transfers), peers.found),
      repair_(log, machine, driver, proposals, calls, clock, peers.found.config,
              [this](vsr::ReplicaIndex peer, const vsr::RequestEntries& request) { request_entries(peer, request); }),
      confirmation_(log.options().group, peers.found.config, replica, clock,
                    [this](const vsr::RequestStartView& probe) { broadcast_probe(probe); }),
      replicas_(peers.found.config.quorums.count()),
      gate_(peers.room),
      watches_space_(peers.room != nullptr) {
  for (entry::SharedEntry& entry : peers.found.rest) proposals_.push(std::move(entry));
  if (const auto& record = peers.found.record) outbox_.on_recorded(record->view, record->log_view);
  for (const Op segment : peers.found.damaged) repair_.add(segment);
  log_.commit(proposals_.applied());
}

void PeerReplication::receive(const vsr::Message& message, const Cargo& cargo) {
  if (driver_.is_silent()) return;
  if (const vsr::Header* expected = header_of_cargo(message)) {
    auto view = entry::EntryView::verify(cargo.bytes);
    if (!view || vsr::header_of(view->header()) != *expected) return;
    if (view->header().group != log_.options().group || view->header().incarnation != log_.options().incarnation) return;
    if (!has_space_for(message, view->header())) return;
    received_entry_ = entry::SharedEntry{*std::move(view), cargo.owner};
    if (std::holds_alternative<vsr::RepairEntry>(message.body)) repair_.on_copy(*received_entry_);
  }
  if (const auto* offer = std::get_if<vsr::OfferCheckpoint>(&message.body)) follow_trim(offer->checkpoint);
  received_payload_ = cargo.bytes;
  const bool stays_paused = paused_ && message.view == replica_.view() && is_probe_traffic(message);
  confirmation_.on_message(message);
  driver_.step(message);
  if (stays_paused) paused_ = true;
  received_entry_.reset();
  received_payload_ = {};
  driver_.drain();
}

void PeerReplication::tick() {
  if (driver_.is_silent()) return;
  driver_.step(links_.next_tick());
  repair_.advance();
  probe_for_trims();
  driver_.drain();
}

bool PeerReplication::has_space_for(const vsr::Message& message, const entry::EntryHeader& header) {
  if (header.op != replica_.held().next()) return true;  // the replica does not append it
  const auto* repair = std::get_if<vsr::RepairEntry>(&message.body);
  const Op stated = repair != nullptr ? repair->commit : std::get<vsr::Prepare>(message.body).commit;
  return gate_.admits(header, std::max(stated, replica_.commit()), clock_.monotonic());
}

bool PeerReplication::lacks_space() const {
  if (!watches_space_ || replica_.leads()) return false;
  return gate_.is_closed(replica_.held()) || (log_.acknowledged_op() < replica_.commit() && log_.storage_full());
}

// A trim is an entry behind the records that do not fit. A peer that has applied it responds to a request for a trimmed entry with the
// checkpoint at the end of what it has deleted.
void PeerReplication::probe_for_trims() {
  if (!lacks_space() || replica_.is_primary() || !gate_.take_probe(clock_.monotonic())) return;
  request_entries(replica_.primary(), {.first = log_.first_op(), .last = log_.first_op()});
}

// The replica installs a checkpoint that lies beyond its log. One within the log releases the segments before it.
void PeerReplication::follow_trim(const vsr::Checkpoint& offered) {
  if (!lacks_space() || offered.last.op < log_.first_op()) return;
  // The active segment can be deleted only after the next entry has started another.
  if (offered.last.op == replica_.held()) gate_.exempt(offered.last.op.next());
  machine_.on_released(offered.last.op);
}

void PeerReplication::mend(const Error& damage) {
  if (const auto segment = log::segment_of_damage(damage)) repair_.add(*segment);
  if (std::exchange(paused_, false)) set_timer();
}

void PeerReplication::report_progress() {
  confirmation_.advance(proposals_.applied());
  links_.on_progress();
}

void PeerReplication::confirm_view(Op op, ViewConfirmation::Done done) {
  confirmation_.add(op, std::move(done));
  set_confirmation_timer();
}

// The replica's own timer does not run while it is paused.
void PeerReplication::set_confirmation_timer() {
  if (confirmation_.empty() || !log_.options().after || std::exchange(confirmation_timer_set_, true)) return;
  log_.options().after(kConfirmationResend, lifetime_.guard([this] {
    confirmation_timer_set_ = false;
    confirmation_.advance(proposals_.applied());
    set_confirmation_timer();
  }));
}

void PeerReplication::broadcast_probe(const vsr::RequestStartView& probe) {
  if (driver_.is_silent()) return;
  const View view = replica_.view();
  for (std::size_t i = 0; i < replicas_; ++i) {
    const vsr::ReplicaIndex peer(narrow<std::uint8_t>(i));
    if (peer == outbox_.self()) continue;
    outbox_.hold({.to = peer, .gate = {.view = view, .log_view = view}, .message = {.from = outbox_.self(), .view = view, .body = probe}});
  }
  outbox_.release(writer_.durable(), replica_.epoch());
}

bool PeerReplication::pause_if_idle() {
  const Op head = replica_.head().op;
  paused_ = replica_.status() == vsr::Status::kNormal && proposals_.applied() == head && replica_.durable() == head &&
            !replica_.doubtful() && !proposals_.has_waiting() && repair_.is_idle();
  if (!paused_) set_timer();
  return paused_;
}

bool PeerReplication::leads() const {
  return replica_.leads() && !replica_.standstill() && !must_reopen_ && proposals_.applied() >= term_start_;
}

void PeerReplication::carry_out(const vsr::Effects& effects) {
  track_leadership();  // first, so that a truncation does not drop the proposers' callbacks
  if (effects.append && received_entry_) proposals_.push(*std::exchange(received_entry_, std::nullopt));
  if (effects.truncate) {
    proposals_.truncate_after(effects.truncate->to.op);
    writer_.schedule(*effects.truncate);
  }
  if (effects.install) must_reopen_ = true;
  for (const vsr::Send& send : effects.sends()) {
    const auto* request = std::get_if<vsr::RequestEntries>(&send.message.body);
    if (request != nullptr && request->first > replica_.held() && gate_.is_closed(replica_.held())) continue;
    const auto* prepare = std::get_if<vsr::Prepare>(&send.message.body);
    outbox_.hold(send, prepare != nullptr ? cargo_of(proposals_.at(prepare->header.op)) : Cargo{});
  }
  if (effects.serve) server_.serve(*effects.serve);
  if (effects.serve_chunks) transfer_.serve(*effects.serve_chunks);
  if (effects.stage) transfer_.stage(*effects.stage, received_payload_);
}

void PeerReplication::track_leadership() {
  const bool leading = replica_.leads();
  if (was_leading_ && !leading && !fenced_) proposals_.orphan_proposers();
  if (!was_leading_ && leading) {
    ++term_;
    term_start_ = replica_.head().op;
  }
  if (leading) transfer_.discard_staged();
  was_leading_ = leading;
}

void PeerReplication::after_step() {
  paused_ = false;
  const bool rejects_waiting = !replica_.leads() && proposals_.has_waiting();
  if (!fenced_ && (rejects_waiting || proposals_.has_orphans())) {
    proposals_.fail_orphans(outcome_unknown_error(log_.options().group),
                            rejects_waiting ? std::optional(not_primary_error(replica_, log_.options())) : std::nullopt);
  }
  set_timer();
}

// Timers cannot be cancelled. An earlier deadline starts another one, and the superseded timer does nothing.
void PeerReplication::set_timer() {
  if (driver_.is_silent()) return;
  const vsr::Instant deadline = replica_.next_deadline();
  if (deadline >= timer_at_ || !log_.options().after) return;
  timer_at_ = deadline;
  auto on_timer = [this, deadline] {
    if (timer_at_ != deadline) return;
    timer_at_ = vsr::Instant::max();
    if (!paused_) tick();
  };
  log_.options().after(std::max(deadline - clock_.monotonic(), vsr::Instant{}), lifetime_.guard(on_timer));
}

void PeerReplication::on_recorded(View view, View log_view) {
  outbox_.on_recorded(view, log_view);
  writer_.update_witness();
}

void PeerReplication::on_fenced() {
  fenced_ = true;
  driver_.step(vsr::Fenced{});
  outbox_.clear();
}

Op PeerReplication::advance() {
  if (driver_.is_silent()) return proposals_.applied();
  while (!fenced_ && writer_.advance()) {
  }
  if (fenced_) return proposals_.applied();
  outbox_.release(writer_.durable(), replica_.epoch());
  const Op committed = SLUICE_MUTATED(kAppliedUncommitted) ? replica_.held() : replica_.commit();
  // The log may still hold entries that are to be truncated, and may lack entries that the replica has accepted.
  return std::min({committed, replica_.held(), log_.head().op});
}

void PeerReplication::request_entries(vsr::ReplicaIndex peer, const vsr::RequestEntries& request) {
  const View view = replica_.view();
  outbox_.hold({.to = peer, .gate = {.view = view}, .message = {.from = outbox_.self(), .view = view, .body = request}});
  outbox_.release(writer_.durable(), replica_.epoch());
}

void PeerReplication::on_read_error(const Error& error) {
  mend(error);
  if (!std::exchange(read_error_reported_, true)) machine_.on_warning(Error(error).with("while", "reading entries for another replica"));
}

}  // namespace sluice::node
