// SPDX-License-Identifier: Apache-2.0
// The part of a GroupHost that a replica has only with others: messages, repair, truncation. docs/reference/replication.md.
#include "core/node/replication/group_peers.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {
namespace {

// Of the entry that goes with the message; null if none does.
const vsr::Header* header_of_cargo(const vsr::Message& message) {
  if (const auto* prepare = std::get_if<vsr::Prepare>(&message.body)) return &prepare->header;
  if (const auto* repair = std::get_if<vsr::RepairEntry>(&message.body)) return &repair->header;
  return nullptr;
}

Cargo cargo_of(const entry::SharedEntry& entry) {
  return {entry.view.bytes(), entry.owner};
}

}  // namespace

vsr::Recovered FoundReplica::recovered() const {
  return {.view = record->view,
          .log_view = record->log_view,
          .commit = commit,
          .doubtful_to = std::max(record->doubtful_to, doubtful_to),
          .log_headers = headers,
          .record_headers = record->headers,
          .checkpoint = checkpoint,
          .gone_to = gone_to};
}

vsr::Replica FoundReplica::replica() const {
  if (!record) return {config, created_view};
  return {config, recovered()};
}

void GroupHost::begin_among_others() {
  GroupPeers& it = *peers_;
  for (entry::SharedEntry& entry : it.found.rest) in_flight_.emplace_back(std::move(entry), ProposeDone());
  if (it.found.record) it.proof = {.recorded = true, .view = it.found.record->view, .log_view = it.found.record->log_view};
  it.last_applied = it.found.last_applied;
  if (it.found.checkpoint.chunks != 0) it.offered[0] = it.found.checkpoint;
  for (const Op segment : it.found.damaged) it.mending.segments.try_emplace(segment);
  it.found = {.config = it.found.config};
  it.begins_segment = log_->head().op != Op(0) && !log_->active_since();
  log_->commit(commit_);
}

void GroupHost::receive(const vsr::Message& message, const Cargo& cargo) {
  if (!peers_ || is_silent()) return;
  if (const vsr::Header* header = header_of_cargo(message)) {
    auto view = entry::EntryView::verify(cargo.bytes);
    if (!view || key() != GroupDirectory{view->header().group, view->header().incarnation}) return;
    if (vsr::header_of(view->header()) != *header && !SLUICE_MUTATED(kCargoUnmatched)) return;
    peers_->arrived = entry::SharedEntry{*std::move(view), cargo.owner};
    if (std::holds_alternative<vsr::RepairEntry>(message.body)) take_copy(*peers_->arrived);
  }
  peers_->chunk = cargo;
  step(message);
  peers_->arrived.reset();
  peers_->chunk = {};
  drain();
}

void GroupHost::set_fitness(bool fit) {
  if (!peers_ || is_silent()) return;
  step(vsr::Fitness{.fit = fit});
  drain();
}

void GroupHost::tick() {
  if (!peers_ || is_silent()) return;
  step(vsr::Tick{});
  go_on_mending();
  drain();
}

// The newest timer is the earliest one; those before it do nothing any more.
void GroupHost::await_deadline() {
  const vsr::Instant deadline = next_deadline();
  if (deadline >= peers_->ticks_at || !log_->options().after) return;
  peers_->ticks_at = deadline;
  log_->options().after(std::max(deadline - now(), vsr::Instant{}), [this, deadline, alive = std::weak_ptr(peers_->alive)] {
    if (alive.expired() || peers_->ticks_at != deadline) return;
    peers_->ticks_at = vsr::Instant::max();
    tick();
  });
}

void GroupHost::carry_out_among_others(const vsr::Effects& effects) {
  GroupPeers& it = *peers_;
  // First, for what they have proposed may go now. Who is fenced tells them why.
  if (it.leads && !replica_.leads() && !fenced_ && !SLUICE_MUTATED(kProposersLeftWaiting)) {
    for (std::size_t at = 0; at < in_flight_.size(); ++at) {
      if (in_flight_[at].done) it.let_down.push_back(std::exchange(in_flight_[at].done, {}));
    }
  }
  it.reign += !it.leads && replica_.leads() ? 1 : 0;
  if (!it.leads && replica_.leads() && !SLUICE_MUTATED(kLeadsOverUnapplied)) it.leads_behind = replica_.head().op;
  it.leads = replica_.leads();
  if (it.leads) it.staged = {};  // it needs nothing from anybody
  if (effects.append && it.arrived) in_flight_.emplace_back(*std::exchange(it.arrived, std::nullopt), ProposeDone());
  if (effects.truncate) {
    const Op to = effects.truncate->to.op;
    while (commit_ + in_flight_.size() > to) in_flight_.pop_back();
    durable_ = std::min(durable_, to);
    it.truncation = effects.truncate;
  }
  if (effects.install) it.begins_anew = true;
  for (const vsr::Send& send : effects.sends()) hold(send);
  if (effects.serve) serve(*effects.serve);
  if (effects.serve_chunks) serve_chunks(*effects.serve_chunks);
  if (effects.stage) stage(*effects.stage);
}

void GroupHost::hold(const vsr::Send& send) {
  GroupPeers::Letter letter{send.to, send.gate, send.message, vsr::headers_of(send.message), {}};
  vsr::point_to(letter.message, letter.headers);
  if (const auto* prepare = std::get_if<vsr::Prepare>(&send.message.body))
    letter.cargo = cargo_of(in_flight_[prepare->header.op - commit_ - 1].entry);
  peers_->outbox.hold(std::move(letter));
}

void GroupHost::release() {
  GroupPeers& it = *peers_;
  it.proof.log = durable_;
  it.proof.epoch = replica_.epoch();
  it.outbox.release(it.proof, [&it](const GroupPeers::Letter& letter) { it.links.send(letter.to, letter.message, letter.cargo); });
}

// Everything that can go on does: each of these may make another one possible.
bool GroupHost::next_is_committed_by_others() {
  if (closing_ || begins_anew()) return false;
  while (!fenced_ && (tell_durable() || append_taken() || cut_log())) {
  }
  if (fenced_) return false;
  release();
  // What is to be truncated may still be in the log, and what the replica has taken not yet.
  const Op committed = SLUICE_MUTATED(kAppliedUncommitted) ? replica_.held() : replica_.commit();
  Op limit = std::min({committed, replica_.held(), log_->head().op});
  // A checkpoint is only of what is durable here. Where others are always faster it would never come, so the rest waits until it has begun.
  const bool waits = !checkpointing_ && commit_ > log_->checkpoint_op() && checkpoint_is_due() && machine_.may_checkpoint();
  if (waits) limit = std::min(limit, log_->acknowledged_op());
  return commit_ < limit;
}

// Also of what a start has found. A log that is trusted is in no doubt, so what was is in the record first.
void GroupHost::witness_durable() {
  if (recording_ != 0 || peers_->truncation || peers_->cutting || !std::exchange(peers_->witness_due, false)) return;
  store_witness();
}

// The last checkpoint covers what is applied: that it is durable here nobody has waited for. Whether a sync is under way.
bool GroupHost::sync_to_close() {
  if (commit_ <= log_->acknowledged_op() || std::exchange(peers_->synced_to_close, true)) return false;
  start_flush();
  return true;
}

bool GroupHost::tell_durable() {
  if (peers_->truncation || peers_->cutting) return false;
  const log::LogHead head = log_->acknowledged();
  if (head.op <= durable_) return false;
  durable_ = head.op;
  peers_->witness_due = true;
  witness_durable();  // before anybody hears of it
  step(vsr::EntryDurable{.entry = {head.op, head.id}, .epoch = replica_.epoch()});
  return true;
}

// Puts into the log what the replica has taken, as soon as every record before it is durable.
bool GroupHost::append_taken() {
  GroupPeers& it = *peers_;
  bool any = false;
  while (!it.cutting && (recording_ == 0 || SLUICE_MUTATED(kAppendedBeforeRecord)) && log_->head().op < commit_ + in_flight_.size()) {
    const entry::SharedEntry entry = in_flight_[log_->head().op - commit_].entry;
    if (std::exchange(it.begins_segment, false) && !entry.header().has(entry::flag::kFirstOfSegment) &&
        !SLUICE_MUTATED(kEmptySegmentKept)) {
      cut_to({log_->head().op, log_->head().id}, std::nullopt);
      return true;
    }
    // It is tried again with the next tick.
    if (log_->storage_full()) break;
    if (entry.header().has(entry::flag::kFirstOfSegment)) segment_since_ = entry.header().base_timestamp;
    log_->append(entry, [this](const Result<void>& outcome) { on_durable(outcome); });
    any = true;
  }
  return any;
}

// The log has everything by then that stays.
bool GroupHost::cut_log() {
  GroupPeers& it = *peers_;
  if (!it.truncation || it.cutting || log_->head().op < it.truncation->to.op) return false;
  const vsr::Truncation truncation = *std::exchange(it.truncation, std::nullopt);
  it.begins_segment = false;
  cut_to(truncation.to, truncation.epoch);
  return true;
}

void GroupHost::cut_to(const vsr::OpId& to, std::optional<vsr::LogEpoch> epoch) {
  peers_->cutting = true;
  log_->truncate(to.op, to.id, [this, epoch](const Result<void>& outcome) { on_cut(epoch, outcome); });
}

void GroupHost::on_cut(std::optional<vsr::LogEpoch> epoch, const Result<void>& outcome) {
  if (closing_ || fenced_) return;
  if (!outcome) return fence(outcome.error());
  peers_->cutting = false;
  segment_since_ = log_->active_since();
  // The rest of what stays may wait for a commit to be written: only then another segment is sealed.
  if (epoch) durable_ = log_->acknowledged_op();
  peers_->witness_due = true;  // it may name what is gone
  witness_durable();
  if (epoch) step(vsr::Truncated{.epoch = *epoch, .durable = durable_});
  drain();
}

void GroupHost::serve(const vsr::Serving& serving) {
  // Who asks again before the answer has left gets one. It asks again too if nothing may leave yet.
  if (vsr::judge(serving.gate, peers_->proof) != vsr::Passage::kOpen) return;
  if (std::exchange(peers_->serving.at(serving.to.value()), true)) return;
  // What is in memory is answered inside the call, and leaves when the step is carried out.
  const bool was_draining = std::exchange(draining_, true);
  read_for(serving, kServedBytesMax);
  draining_ = was_draining;
}

// Of what is not applied yet, and in memory.
std::vector<entry::SharedEntry> GroupHost::taken(Op first, Op last, std::uint64_t bytes_max) const {
  std::vector<entry::SharedEntry> out;
  std::uint64_t bytes = 0;
  for (Op op = first; op <= last && op - commit_ <= in_flight_.size() && bytes < bytes_max; op = op.next()) {
    out.push_back(in_flight_[op - commit_ - 1].entry);
    bytes += out.back().header().stored_bytes();
  }
  return out;
}

// One read ends with its segment: the others follow.
void GroupHost::read_for(const vsr::Serving& serving, std::uint64_t bytes_max) {
  if (serving.first > commit_ && !SLUICE_MUTATED(kPresentUnreadable))
    return on_read_for(serving, bytes_max, taken(serving.first, serving.last, bytes_max));
  log_->read_ops(serving.first, serving.last, bytes_max,
                 [this, serving, bytes_max, alive = std::weak_ptr(peers_->alive)](const Result<std::vector<entry::SharedEntry>>& found) {
                   if (!alive.expired()) on_read_for(serving, bytes_max, found);
                 });
}

void GroupHost::on_read_for(vsr::Serving serving, std::uint64_t bytes_max, const Result<std::vector<entry::SharedEntry>>& found) {
  GroupPeers& it = *peers_;
  it.serving.at(serving.to.value()) = false;
  if (closing_ || fenced_) return;
  if (!found) {
    mend(found.error());
    if (!std::exchange(it.damage_told, true))
      machine_.on_warning(Error(found.error()).with("while", "reading entries for another replica"));
    return;
  }
  std::uint64_t bytes = 0;
  for (const entry::SharedEntry& entry : *found) {
    const vsr::RepairEntry body{.header = vsr::header_of(entry.header()), .commit = serving.commit};
    it.outbox.hold({serving.to, serving.gate, {.from = it.found.config.self, .view = serving.view, .body = body}, {}, cargo_of(entry)});
    bytes += entry.header().stored_bytes();
    serving.first = entry.header().op.next();
  }
  if (!found->empty() && serving.first <= serving.last && bytes < bytes_max) {
    it.serving.at(serving.to.value()) = true;
    read_for(serving, bytes_max - bytes);
  }
  drain();
}

void GroupHost::let_proposers_down() {
  const bool leads = replica_.leads();
  if (fenced_ || (peers_->let_down.empty() && (leads || waiting_.empty()))) return;
  auto told = std::exchange(peers_->let_down, {});
  auto never_appended = leads ? Fifo<Waiting>() : std::exchange(waiting_, {});
  for (ProposeDone& done : told) done(fail(undecided()));
  for (; !never_appended.empty(); never_appended.pop_front()) never_appended.front().done(fail(not_primary()));
}

Error GroupHost::not_primary() const {
  if (auto still = standstill()) return *std::move(still);
  // It has not begun, or leaves it to another one: whoever followed its own name would come back for ever.
  if (replica_.is_primary()) {
    return {Errc::kNotPrimary,
            fmt::format("group {}: this replica is the primary of view {}, and takes no entries now; another one may soon",
                        log_->options().group, replica_.view())};
  }
  return Error(Errc::kNotPrimary, fmt::format("group {}: replica {} leads it in view {}, this one does not", log_->options().group,
                                              replica_.primary(), replica_.view()))
      .with("primary", std::to_string(replica_.primary().value()));
}

Error GroupHost::undecided() const {
  return {Errc::kUndecided,
          fmt::format("group {}: this replica has stopped leading it before the entry was committed", log_->options().group)};
}

}  // namespace sluice::node
