// SPDX-License-Identifier: Apache-2.0
// Taking over the log of a view: paper §4.2, start_view, and §4.3.
#include <algorithm>

#include "core/base/mutation.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::vsr {

void Replica::meet_newer_view(ReplicaIndex from) {
  if (stuck_ && stuck_->cause == StandstillCause::kEntriesLost) stuck_.reset();  // they were found
  if (now_ < ask_at_) return;
  ask_at_ = now_ + paced(config_.timing.heartbeat);
  send(from, question());
}

void Replica::on_request_start_view(ReplicaIndex from, View view, std::uint64_t nonce) {
  if (status_ == Status::kAmnesiac && nonce != 0) send(from, AlsoLost{nonce});
  // One that may have lost anything cannot come back from its view, nor want another one: this one follows. One that may have lost
  // something could, and would take it there all the same.
  if (status_ != Status::kAmnesiac && nonce != 0 && view > view_ && !SLUICE_MUTATED(kVsrLaterQuestionIgnored)) enter_view_change(view);
  if (status_ != Status::kNormal || view > view_) return;
  if (is_primary()) {
    send(from, StartView{.commit = commit_, .headers = suffix(), .nonce = nonce}, normal_gate());
  } else if (nonce != 0) {
    send(from, CurrentView{nonce}, normal_gate());
  }
}

void Replica::on_start_view(ReplicaIndex from, View view, const StartView& start) {
  if (rewriting() || view < view_) return;
  // It has the shape of a report in which nothing is said of any entry.
  const Op head = start.headers.empty() ? start.commit : start.headers.back().op;
  const Dvc shape{.replica = from,
                  .view = view,
                  .log_view = view,
                  .op = head,
                  .commit = start.commit,
                  .doubtful_to = {},
                  .headers = start.headers,
                  .present = {},
                  .nack = {}};
  if (!malformed(shape, config_.quorums).empty()) return;
  if (status_ == Status::kAmnesiac) {
    on_current_view(from, view, start.nonce);
    if (start.nonce != config_.nonce || !may_take_over(view)) return;
  }
  if (certified() && view == view_) {
    // What this replica acknowledged in the view and may have lost is in the log of the primary now. An older answer may be from before.
    if (doubtful() && start.nonce != config_.nonce && !SLUICE_MUTATED(kVsrOldAnswerEndsDoubt)) return;
    // Its log is a part of this view's already: it only was not known whether the view still runs.
    hear_commit(start.commit);
    if (!SLUICE_MUTATED(kVsrDoubtOutlastsAnswer)) end_doubt_above(head);
    become_backup(from);
    return;
  }
  if (SLUICE_MUTATED(kVsrCommitUncompared)) hear_commit(start.commit);
  if (adopt(view, start.commit, start.headers) == Adoption::kAdopted) {
    become_backup(from);
    return;
  }
  miss(from, view, start.commit, start.headers);
  // It stays out of every view until its log can be judged.
  if (status_ != Status::kAmnesiac && (view > view_ || status_ == Status::kNormal)) status_ = Status::kRecovering;
  if (view > view_) {
    // So that reports for a view before it, which may come late, are not merged with what is known by then.
    view_ = view;
    reports_.reset();
    record_changed_ = true;
  }
  election_at_ = election_deadline();
  repair_from_ = from;
  behind_ = !truncating_;
  if (!take_over_missed()) request_missing();
}

// Keeps that start until the log here reaches it: by the time of the next answer the commit would have moved on again. The first one of a
// view is the nearest, as long as the commit here is not beyond its head.
void Replica::miss(ReplicaIndex from, View view, Op commit, std::span<const Header> headers) {
  const auto is_past = [this](std::span<const Header> log) { return commit_ > (log.empty() ? Op(0) : log.back().op); };
  if (missed_ && missed_->view == view && !is_past(missed_->headers)) return;
  missed_.reset();
  if (SLUICE_MUTATED(kVsrStartForgotten) || is_past(headers)) return;
  missed_ = std::make_unique<MissedStart>(
      MissedStart{.from = from, .view = view, .commit = commit, .headers = std::vector<Header>(headers.begin(), headers.end())});
}

// The same as if that start_view came only now.
bool Replica::take_over_missed() {
  if (!missed_ || rewriting()) return false;
  if (durable_.next() < missed_->commit || (status_ == Status::kAmnesiac && !may_take_over(view_))) return false;
  if (adopt(view_, missed_->commit, missed_->headers) != Adoption::kAdopted) return rewriting();
  become_backup(missed_->from);
  return true;
}

// Makes the log of `view` this replica's own: its headers become known and log_view certifies it. Nothing of it changes unless the log here
// is, up to where the headers begin, durably the same, and has nothing that contradicts them.
Replica::Adoption Replica::adopt(View view, Op commit, std::span<const Header> headers) {
  SLUICE_ASSERT(!rewriting() && view >= view_ && (view > log_view_ || status_ == Status::kAmnesiac), "view {} after {}, log of {}", view,
                view_, log_view_);
  const Op first = std::max(commit, Op(1));
  const Op head = headers.empty() ? Op(0) : headers.back().op;
  // Older than what was heard of the same view since.
  if (commit_ > head) return Adoption::kBehind;
  if (held_.next() < first || (durable_.next() < first && !SLUICE_MUTATED(kVsrAdoptsBeforeDurable))) return Adoption::kBehind;
  // The entry before the headers ties the two logs together; or the commit here does, if it is among the headers.
  if (commit_ < first && first > Op(1) && (!ring_.holds(first - 1) || ring_.id(first - 1) != headers.front().parent))
    return Adoption::kBehind;
  if (commit_ < first && first > Op(1) && !headers.front().follows(ring_.at(first - 1))) return Adoption::kBehind;
  if (commit_ >= first && !ring_.has(headers[commit_ - first].op_id())) {
    stuck_ = Standstill{.cause = StandstillCause::kContradiction, .first = commit_, .last = commit_};
    return Adoption::kBehind;
  }
  Op same = std::max(commit_, first - 1);
  while (!SLUICE_MUTATED(kVsrTruncatesTheSame) && same < std::min(head, ring_.head()) &&
         (ring_.has(headers[same.next() - first].op_id()) || SLUICE_MUTATED(kVsrSameByOp)))
    same = same.next();
  if (held_ > same) {
    // Not in the log of the view, so never committed. The certificate waits until it is gone.
    truncate_to(same);
    if (!SLUICE_MUTATED(kVsrCertifiesBeforeTruncation)) return Adoption::kTruncating;
  }
  if (ring_.head() > same) ring_.cut(same);
  while (ring_.head() < head) ring_.push(headers[ring_.head().next() - first]);
  view_ = view;
  log_view_ = view;
  commit_ = std::max(commit_, commit);
  heard_commit_ = std::max(heard_commit_, commit_);
  end_doubt_above(head);
  behind_ = false;
  record_changed_ = true;
  return Adoption::kAdopted;
}

// The log of the view that it takes part in from now on ends there: nothing that it may have lost above was committed.
void Replica::end_doubt_above(Op head) {
  if (doubtful_to_ <= head) return;
  doubtful_to_ = head <= durable_ ? Op(0) : head;
  record_changed_ = true;
}

void Replica::become_backup(ReplicaIndex primary) {
  status_ = Status::kNormal;
  stuck_.reset();
  behind_ = false;
  missed_.reset();
  reports_.reset();
  acknowledged_.fill(Op(0));
  election_at_ = election_deadline();
  repair_from_ = primary;
  acknowledge();
  request_missing();
}

}  // namespace sluice::vsr
