// SPDX-License-Identifier: Apache-2.0
// When a group does not go on by itself, and how its replicas come to know it.
#include "core/vsr/standstill.hpp"

#include <algorithm>

#include "core/base/mutation.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::vsr {

std::optional<Standstill> Replica::standstill() const {
  if (disks_lost_) return Standstill{.cause = StandstillCause::kDisksLost, .first = held_.next(), .last = kEverything};
  return stuck_;
}

void Replica::hear_of_loss(ReplicaIndex from) {
  std::optional<Loss>& loss = losses_[from.value()];
  if (!loss || now_ - loss->heard > 3 * paced(config_.timing.resend)) loss = Loss{.since = now_};
  loss->heard = now_;
}

// It has said so for longer than an old message of another one may be on its way: so those of whom this holds have lost theirs together,
// and not one after the other.
bool Replica::has_lost(std::size_t replica) const {
  if (replica == config_.self.value()) return status_ == Status::kAmnesiac;
  const std::optional<Loss>& loss = losses_.at(replica);
  if (!loss || now_ - loss->heard > 3 * paced(config_.timing.resend)) return false;
  return loss->heard - loss->since >= 3 * paced(config_.timing.election) || SLUICE_MUTATED(kVsrLossBelievedAtOnce);
}

// With a replication quorum of the others one of them has whatever was committed; with fewer nobody ever tells those who have lost it.
void Replica::count_losses() {
  std::size_t lost = 0;
  for (std::size_t i = 0; i < config_.quorums.count(); ++i) lost += has_lost(i) ? 1 : 0;
  disks_lost_ = config_.quorums.count() - lost < config_.quorums.replication();
}

// In the primary of a view that cannot begin: whether another report may still come.
void Replica::judge(const Outcome& outcome) {
  if (outcome.verdict == Verdict::kConflict)
    stuck_ = Standstill{.cause = StandstillCause::kContradiction, .first = outcome.op, .last = outcome.op};
  if (outcome.verdict != Verdict::kAwaitingMore && outcome.verdict != Verdict::kDeadlocked) return;
  for (std::size_t i = 0; i < config_.quorums.count(); ++i) {
    if (!reports_->of.at(i) && !has_lost(i) && !SLUICE_MUTATED(kVsrAbsentGivenUp)) return;
  }
  stuck_ = Standstill{.cause = StandstillCause::kEntriesLost, .first = outcome.op, .last = outcome.last};
}

void Replica::on_stands_still(const Standstill& why) {
  if (status_ != Status::kNormal) stuck_ = why;
}

}  // namespace sluice::vsr
