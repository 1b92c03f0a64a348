// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/election_pacer.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace sluice::node {
namespace {

constexpr vsr::Timing kUnpaced;
constexpr std::chrono::seconds kReachablePrimaryGrace{2};
static_assert(kReachablePrimaryGrace > kUnpaced.heartbeat * kSlowdownMax);
constexpr std::uint32_t kElectionBackoffMax = 16;
constexpr std::chrono::seconds kElectionBackoffHalfLife{60};
constexpr std::uint32_t kElectionFactorMax = 64;
// A primary that reaches a quorum and cannot commit has slow backups. Its successor would have them too.
constexpr std::uint32_t kCommitPatienceWithQuorum = 8;
constexpr std::chrono::milliseconds kEntryResendMax{1000};
// A group that cannot elect a primary must not block the others.
constexpr std::chrono::milliseconds kSlotLease{500};

}  // namespace

ElectionPacer::ElectionPacer(const vsr::Replica& replica, const ShardPeers& peers, bool is_urgent, std::function<void()> request_tick)
    : replica_(replica),
      peers_(peers),
      is_urgent_(is_urgent),
      request_tick_(std::move(request_tick)),
      false_alarms_(kElectionBackoffMax, kElectionBackoffHalfLife),
      view_(replica.view()) {}

vsr::Tick ElectionPacer::next_tick() {
  review();
  count_silence();
  const Clock::Monotonic now = peers_.clock.monotonic();
  const bool is_gone = primary_is_gone();
  is_voting_ = is_overdue() && (is_gone || silence_ >= grace()) && admit_vote();
  if (!is_voting_ && replica_.status() == vsr::Status::kNormal) release_slot();
  const std::uint32_t patience = std::min(peers_.slowdown.of_quorum * false_alarms_.at(now), kElectionFactorMax);
  const auto stalled = std::chrono::duration_cast<std::chrono::milliseconds>(now - replica_.progress_at());
  // A slow timer must not delay the first vote.
  return {.slowdown = is_gone && now < replica_.election_at() ? 1 : peers_.slowdown.highest,
          .commit_patience = peers_.health.has_quorum ? kCommitPatienceWithQuorum + patience : 1,
          .disk_patience = patience,
          .entry_resend = std::max(kUnpaced.resend * peers_.slowdown.highest, std::min(stalled / 2, kEntryResendMax)),
          .may_vote = is_voting_};
}

void ElectionPacer::on_message(const vsr::Message& message) {
  if (std::holds_alternative<vsr::Commit>(message.body) && message.view == view_) primary_voted_at_.reset();  // it leads again
  if (!std::holds_alternative<vsr::StartViewChange>(message.body) || message.view != replica_.view().next()) return;
  // A handover is a request for the view after the wanted one, and is no vote against the wanted primary.
  if (replica_.status() == vsr::Status::kViewChange && !is_overdue()) return;
  auto& voted_at = message.from == replica_.primary() ? primary_voted_at_ : backup_voted_at_;
  const bool is_new = !is_recent(std::exchange(voted_at, peers_.clock.monotonic()));
  if (is_new && !is_voting_) request_tick_();
}

void ElectionPacer::review() {
  if (replica_.view() != view_) {
    if ((is_voting_ || is_recent(primary_voted_at_)) && reaches_primary_of(view_)) false_alarms_.raise(peers_.clock.monotonic());
    view_ = replica_.view();
    primary_voted_at_ = backup_voted_at_ = std::nullopt;
    is_voting_ = false;
  }
  if (!slot_taken_at_) return;
  const bool has_primary = replica_.status() == vsr::Status::kNormal && !is_overdue();
  if (has_primary || peers_.clock.monotonic() - *slot_taken_at_ > kSlotLease * peers_.slowdown.of_quorum) release_slot();
}

bool ElectionPacer::is_overdue() const {
  const vsr::Status status = replica_.status();
  if (status == vsr::Status::kAmnesiac || (status == vsr::Status::kNormal && replica_.is_primary())) return false;
  return peers_.clock.monotonic() >= replica_.election_at();
}

bool ElectionPacer::reaches_primary_of(View view) const {
  return peers_.health.members.at(view.value() % peers_.names.size()).reachable;
}

bool ElectionPacer::is_recent(std::optional<Clock::Monotonic> vote) const {
  return vote && peers_.clock.monotonic() - *vote <= 3 * kUnpaced.resend * peers_.slowdown.highest;
}

// A primary that has restarted or stepped down votes against itself.
bool ElectionPacer::primary_is_gone() const {
  if (replica_.is_primary()) return replica_.status() == vsr::Status::kRecovering;
  return !reaches_primary_of(view_) || is_recent(primary_voted_at_);
}

// The slowdown of a quorum counts, so that a healthy majority still replaces a node that hangs.
Clock::Monotonic ElectionPacer::grace() const {
  const std::uint32_t factor = std::min(peers_.slowdown.of_quorum * false_alarms_.at(peers_.clock.monotonic()), kElectionFactorMax);
  const Clock::Monotonic for_election = kUnpaced.election * (2 * factor - 1);
  return replica_.status() == vsr::Status::kViewChange ? for_election : for_election + kReachablePrimaryGrace;
}

// The time by which a tick is late does not count, because the primary's messages may be waiting in the same queue.
void ElectionPacer::count_silence() {
  const Clock::Monotonic now = peers_.clock.monotonic();
  const Clock::Monotonic since = std::max(std::exchange(ticked_at_, now), replica_.election_at());
  if (since == replica_.election_at() || !reaches_primary_of(view_)) silence_ = {};
  silence_ += std::max(std::min(now, replica_.next_deadline()) - since, Clock::Monotonic{});
}

// One backup's slot covers the election. Otherwise two nodes could fill their slots with different groups and wait for each other.
bool ElectionPacer::admit_vote() {
  if (is_urgent_ || replica_.is_primary() || try_take_slot() || is_recent(backup_voted_at_)) return true;
  if (std::exchange(awaits_slot_, true)) return false;
  peers_.elections->wait([weak = weak_from_this()] {
    const auto self = weak.lock();
    return self && self->accept_slot();
  });
  return false;
}

bool ElectionPacer::accept_slot() {
  awaits_slot_ = false;
  if (!is_overdue()) return false;
  slot_taken_at_ = peers_.clock.monotonic();
  request_tick_();
  return true;
}

bool ElectionPacer::try_take_slot() {
  if (!slot_taken_at_ && peers_.elections->try_take()) slot_taken_at_ = peers_.clock.monotonic();
  return slot_taken_at_.has_value();
}

void ElectionPacer::release_slot() {
  if (std::exchange(slot_taken_at_, std::nullopt)) peers_.elections->release();
}

}  // namespace sluice::node
