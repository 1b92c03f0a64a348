// SPDX-License-Identifier: Apache-2.0
#include "core/vsr/replica.hpp"

#include <algorithm>
#include <array>
#include <variant>

#include "core/base/bytes.hpp"
#include "core/base/checksum.hpp"
#include "core/base/mutation.hpp"
#include "core/base/overload.hpp"

namespace sluice::vsr {

void Effects::clear() {
  persist.reset();
  truncate.reset();
  append.reset();
  serve.reset();
  serve_chunks.reset();
  stage.reset();
  install.reset();
  commit.reset();
  send_count_ = 0;
}

Replica::Replica(const ReplicaConfig& config, View created_view)
    : config_(config), status_(Status::kNormal), view_(created_view), log_view_(created_view), ring_(config.root_id) {}

namespace {

// Puts into the ring what is in the log, or why it is no log of this checkpoint.
std::string_view recover_log(const Recovered& recovered, HeaderRing& ring) {
  const Header& last = recovered.checkpoint.last;
  if (recovered.gone_to > last.op) return "the log begins behind its checkpoint";
  const Op head = recovered.log_headers.empty() ? recovered.gone_to : recovered.log_headers.back().op;
  if (head < last.op) return "the log ends before its checkpoint";
  // The log may be empty, or have nothing of what is committed: the header of the commit comes from the checkpoint then.
  const bool begins_behind = recovered.log_headers.empty() || recovered.log_headers.front().op == last.op.next();
  if (last.op > Op(0) && begins_behind && !SLUICE_MUTATED(kVsrCheckpointUnanchored)) ring.reset(last);
  for (const Header& header : recovered.log_headers) {
    if (ring.head() != Op(0) && !ring.is_next(header)) return "the headers of the log are no chain";
    ring.push(header);
  }
  if (ring.holds(last.op) && !ring.has(last.op_id())) return "the checkpoint is of another log";
  return {};
}

// The same for what the record knows beyond it.
std::string_view recover_record(const Recovered& recovered, HeaderRing& ring) {
  for (const Header& header : recovered.record_headers) {
    if (ring.holds(header.op)) {
      if (!ring.has(header.op_id())) return "the log is not the one that the record certifies";
    } else if (header.op > ring.head()) {
      if (!ring.is_next(header)) return "the log ends before what the record certifies begins";
      ring.push(header);
    }
  }
  return {};
}

// The log holds entries of a view above the certificate only if they came as committed ones.
Op committed_at(const Recovered& recovered, const HeaderRing& ring) {
  Op commit = recovered.commit;
  const Op reach(ring.head().value() - std::min<std::uint64_t>(ring.head().value(), kPipelineMax));
  for (Op op = std::max(commit, reach).next(); op <= ring.head(); op = op.next()) {
    if (ring.holds(op) && ring.at(op).view > recovered.log_view) commit = op;
  }
  return commit;
}

}  // namespace

std::string_view Replica::unrecoverable(const ReplicaConfig& config, const Recovered& recovered) {
  if (config.self.value() >= config.quorums.count()) return "the replica is none of the cluster";
  if (recovered.log_view > recovered.view) return "the log_view is above the view";
  if (recovered.log_headers.size() > kSuffixMax || recovered.record_headers.size() > kSuffixMax) return "there are too many headers";
  HeaderRing ring(config.root_id);
  if (const auto reason = recover_log(recovered, ring); !reason.empty()) return reason;
  if (const auto reason = recover_record(recovered, ring); !reason.empty()) return reason;
  if (recovered.commit > ring.head()) return "the log ends before its commit";
  if (recovered.commit < recovered.checkpoint.last.op) return "the commit is below the checkpoint";
  if (ring.head() - committed_at(recovered, ring) > kPipelineMax) return "more is prepared than the pipeline holds";
  return {};
}

Replica::Replica(const ReplicaConfig& config, const Recovered& recovered)
    : config_(config),
      view_(recovered.view),
      log_view_(SLUICE_MUTATED(kVsrRestartCertifies) ? recovered.view : recovered.log_view),
      ring_(config.root_id),
      doubtful_to_(recovered.doubtful_to),
      checkpoint_(recovered.checkpoint),
      gone_to_(recovered.gone_to) {
  const std::string_view reason = unrecoverable(config, recovered);
  SLUICE_ASSERT(reason.empty(), "{}", reason);
  (void)recover_log(recovered, ring_);
  held_ = durable_ = ring_.head();
  if (!SLUICE_MUTATED(kVsrRecordHeadersForgotten)) (void)recover_record(recovered, ring_);
  heard_commit_ = commit_ = committed_at(recovered, ring_);
  // A log loses its end: what reaches as far as the doubt has lost nothing.
  if (doubtful_to_ <= durable_) doubtful_to_ = Op(0);
  if (doubtful_to_ == kEverything && !SLUICE_MUTATED(kVsrWipedVotes)) status_ = Status::kAmnesiac;
  if (SLUICE_MUTATED(kVsrPrimaryGoesOn) && is_primary()) status_ = Status::kNormal;
}

void Replica::start(Instant now, Effects& effects) {
  effects.clear();
  effects_ = &effects;
  now_ = now;
  record_changed_ = true;
  heartbeat_at_ = now;
  resend_at_ = now + paced(config_.timing.resend);
  election_at_ = election_deadline();
  // A single replica has nobody to ask, and what it prepared in its last view may be lost: it begins the next one. The others ask with the
  // first tick, or as soon as they hear a primary.
  if (status_ == Status::kRecovering && config_.quorums.count() == 1) enter_view_change(view_.next());
  finish();
}

void Replica::step(Instant now, const Event& event, Effects& effects) {
  effects.clear();
  if (status_ == Status::kFenced) return;
  SLUICE_ASSERT(now >= now_, "time went back from {} to {}", now_.count(), now.count());
  effects_ = &effects;
  now_ = now;
  std::visit(
      Overload{[this](const Tick& tick) { on_tick(tick); },  //
               [this](const Message& message) { on_message(message); }, [this](const Proposed& proposed) { on_proposed(proposed.header); },
               [this](const EntryDurable& durable) { on_durable(durable.entry, durable.epoch); },
               [this](const Truncated& truncated) { on_truncated(truncated); }, [this](const Checkpointed& done) { on_checkpointed(done); },
               [this](const Staged& staged) { on_staged(staged); }, [this](const Installed& installed) { on_installed(installed.epoch); },
               [this](const Fitness& fitness) { fit_ = fitness.fit; },
               [this](const Fenced&) { status_ = SLUICE_MUTATED(kVsrFencedSpeaks) ? status_ : Status::kFenced; }},
      event);
  if (status_ == Status::kFenced) {
    effects.clear();
    return;
  }
  finish();
}

// Which message means what in which view: the handlers take it for granted.
void Replica::on_message(const Message& message) {
  const ReplicaIndex from = message.from;
  if (from.value() >= config_.quorums.count() || from == config_.self) return;
  const bool newer = message.view > view_;
  const bool current = message.view == view_;
  const bool from_primary = from == config_.quorums.primary(message.view);
  const bool normal = current && status_ == Status::kNormal;
  // A sign of a view that runs and that this replica has not taken over.
  const auto runs_elsewhere = [&] { return from_primary && (newer || (current && !normal && !is_primary())); };
  std::visit(
      Overload{[&](const Prepare& prepare) {
                 if (normal && from_primary) on_prepare(from, prepare);
                 if (runs_elsewhere()) meet_newer_view(from);
               },
               [&](const Commit& commit) {
                 if ((normal || SLUICE_MUTATED(kVsrCommitOfAnyView)) && from_primary) on_commit(from, commit);
                 if (runs_elsewhere()) meet_newer_view(from);
               },
               [&](const PrepareOk& ok) {
                 if (normal && is_primary()) on_prepare_ok(from, ok);
               },
               [&](const StartViewChange&) { on_start_view_change(from, message.view); },
               [&](const DoViewChange& change) {
                 if (change.dvc.replica == from && change.dvc.view == message.view && malformed(change.dvc, config_.quorums).empty()) {
                   on_do_view_change(from, change.dvc);
                 }
               },
               [&](const StartView& start) {
                 if (from_primary && (newer || (current && !normal))) on_start_view(from, message.view, start);
               },
               [&](const RequestStartView& ask) {
                 if (ask.lost) hear_of_loss(from);
                 on_request_start_view(from, message.view, ask.nonce);
               },
               [&](const CurrentView& answer) { on_current_view(from, message.view, answer.nonce); },
               [&](const AlsoLost& answer) { on_also_lost(from, answer.nonce); },
               [&](const RequestEntries& request) { on_request_entries(from, request); },
               [&](const RepairEntry& repair) {
                 if (newer && status_ == Status::kViewChange && is_primary()) give_view_up();
                 on_repair_entry(from, repair);
               },
               [&](const OfferCheckpoint& offer) {
                 if (newer && status_ == Status::kViewChange && is_primary()) give_view_up();
                 on_offer(from, offer.checkpoint);
               },
               [&](const RequestChunks& request) { on_request_chunks(from, request); }, [&](const Chunk& chunk) { on_chunk(chunk); },
               [&](const StandsStill& still) {
                 if (newer || current) on_stands_still(still.why);
               }},
      message.body);
}

void Replica::on_tick(const Tick& tick) {
  if (tick.may_vote && !pace_.may_vote) resend_at_ = now_;
  pace_ = tick;
  heartbeat_at_ = std::min(heartbeat_at_, now_ + paced(config_.timing.heartbeat));
  resend_at_ = std::min(resend_at_, now_ + paced(config_.timing.resend));
  if (status_ == Status::kNormal && is_primary() && now_ >= heartbeat_at_) send_heartbeats();
  if (now_ >= resend_at_) {
    resend_at_ = now_ + paced(config_.timing.resend);
    resend();
  }
}

// Everything that has no answer yet, computed anew each time from what is missing now.
void Replica::resend() {
  count_losses();
  const bool leads = status_ == Status::kNormal && is_primary();
  const bool lets_another_lead = abdicating_ && !SLUICE_MUTATED(kVsrAbdicatesMutely);
  if (leads) send_unacknowledged();
  // The wish of a primary that abdicates may be the one that is missing.
  if (leads ? lets_another_lead : pace_.may_vote && now_ >= election_at_ && status_ != Status::kAmnesiac) want_view_change();
  if (status_ == Status::kRecovering || status_ == Status::kAmnesiac) send_to_others(question(), {.view = view_});
  if (status_ == Status::kViewChange) {
    if (is_primary()) {
      try_start();
      if (stuck_) send_to_others(StandsStill{*stuck_}, {.view = view_});
    } else {
      send(primary(), DoViewChange{own_report()});
    }
  }
  if (transfer_ && now_ - transfer_->progress_at >= paced(config_.timing.heartbeat)) request_chunks();
  if (!SLUICE_MUTATED(kVsrRepairsOnce)) request_missing();
}

Instant Replica::next_deadline() const {
  if (status_ == Status::kFenced) return Instant::max();
  return status_ == Status::kNormal && is_primary() ? std::min(heartbeat_at_, resend_at_) : resend_at_;
}

void Replica::on_truncated(const Truncated& truncated) {
  if (!truncating_ || truncated.epoch != epoch_) return;
  truncating_ = false;
  // A completion from before no longer says so.
  know_durable(std::max(durable_, std::min(truncated.durable, held_)));
  go_on_after_rewrite();
}

// Whoever waited for it asks for the log of the view, or for what the log lacks.
void Replica::go_on_after_rewrite() {
  try_install();
  if (rewriting()) return;
  if (status_ == Status::kViewChange && is_primary()) {
    try_start();
  } else if (take_over_missed()) {
    return;
  } else if (!certified() || status_ != Status::kNormal) {
    send_to_others(question(), {.view = view_});
  } else {
    request_missing();
  }
}

void Replica::finish() {
  effects_->commit = std::min(commit_, held_);
  if (!record_changed_) return;
  record_changed_ = false;
  effects_->persist = StateRecord{.view = view_,
                                  .log_view = log_view_,
                                  .commit = commit_,
                                  .doubtful_to = doubtful_to_,
                                  .headers = ring_.copy(Op(0), effects_->record_),
                                  .installing = std::nullopt};
  if (installing_ && !SLUICE_MUTATED(kVsrInstallUnrecorded)) effects_->persist->installing = checkpoint_;
}

void Replica::send(ReplicaIndex to, const decltype(Message::body)& body, const Gate& gate) {
  effects_->push({.to = to, .gate = gate, .message = {.from = config_.self, .view = view_, .body = body}});
}

void Replica::send_to_others(const decltype(Message::body)& body, const Gate& gate) {
  for (std::uint8_t i = 0; i < config_.quorums.count(); ++i) {
    if (ReplicaIndex(i) != config_.self) send(ReplicaIndex(i), body, gate);
  }
}

std::span<const Header> Replica::suffix() {
  return ring_.copy(std::max(commit_, Op(1)), effects_->suffix_);
}

Instant Replica::election_deadline() const {
  // The same at every run of the same replica: it only has to differ between replicas and views.
  std::array<std::byte, 16> seed{};
  store_le(seed.data(), config_.jitter_seed);
  store_le(seed.data() + 8, std::uint64_t{view_.value()} << 8 | config_.self.value());
  const auto spread = static_cast<std::uint64_t>(config_.timing.jitter_max.count()) + 1;
  const auto jitter = std::chrono::milliseconds(xxh3_64(seed) % spread);
  return now_ + config_.timing.election + jitter;
}

}  // namespace sluice::vsr
