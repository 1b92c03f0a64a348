// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/view_confirmation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

// The nonce of a start is odd.
bool is_probe_nonce(std::uint64_t nonce) {
  return nonce != 0 && nonce % 2 == 0;
}

// The nonce that a normal replica has echoed, or 0.
std::uint64_t echoed_nonce(const vsr::Message& message) {
  if (const auto* backup = std::get_if<vsr::CurrentView>(&message.body)) return backup->nonce;
  if (const auto* primary = std::get_if<vsr::StartView>(&message.body)) return primary->nonce;
  return 0;
}

}  // namespace

bool is_probe_traffic(const vsr::Message& message) {
  if (const auto* probe = std::get_if<vsr::RequestStartView>(&message.body)) return !probe->lost && is_probe_nonce(probe->nonce);
  return is_probe_nonce(echoed_nonce(message));
}

ViewConfirmation::ViewConfirmation(GroupId group, const vsr::ReplicaConfig& config, const vsr::Replica& replica, const Clock& clock,
                                   Broadcast broadcast)
    : group_(group),
      self_(config.self),
      quorums_(config.quorums),
      nonce_base_(SeededRandom(config.nonce).next() >> 2U),
      replica_(replica),
      clock_(clock),
      broadcast_(std::move(broadcast)) {}

void ViewConfirmation::add(Op op, Done done) {
  if (!takes_part_in(replica_.view())) return done(fail(unconfirmed(replica_.view())));
  calls_.push_back({replica_.view(), sent_round_ + 1, op, clock_.monotonic() + kConfirmationDeadline, std::move(done)});
  probe_if_due();
}

void ViewConfirmation::on_message(const vsr::Message& message) {
  const std::uint64_t nonce = echoed_nonce(message);
  if (!is_probe_nonce(nonce) || message.view != replica_.view() || message.from.value() >= quorums_.count()) return;
  const std::uint64_t round = nonce / 2 - nonce_base_;
  if (round > sent_round_) return;  // a response to an earlier start
  std::uint64_t& answered = answered_.at(message.from.value());
  answered = std::max(answered, round);
}

// A callback may add a call, so each one leaves the list before it runs.
void ViewConfirmation::advance(Op applied) {
  while (!calls_.empty()) {
    const Call& oldest = calls_.front();
    const bool possible = takes_part_in(oldest.view);
    const bool confirmed = possible && oldest.round <= confirmed_round() && oldest.op <= applied;
    if (possible && !confirmed && clock_.monotonic() < oldest.deadline) break;
    Call call = std::move(calls_.front());
    calls_.pop_front();
    call.done(confirmed ? Result<void>() : fail(unconfirmed(call.view)));
  }
  probe_if_due();
}

void ViewConfirmation::fail_all(const Error& cause) {
  for (Call& call : std::exchange(calls_, {})) call.done(fail(cause));
}

bool ViewConfirmation::takes_part_in(View view) const {
  return replica_.view() == view && replica_.status() == vsr::Status::kNormal && (!replica_.is_primary() || replica_.leads());
}

std::uint64_t ViewConfirmation::confirmed_round() const {
  auto rounds = answered_;
  rounds.at(self_.value()) = sent_round_;
  std::ranges::sort(rounds, std::greater<>());
  return rounds.at(quorums_.replication() - 1U);
}

Error ViewConfirmation::unconfirmed(View view) const {
  return {Errc::kNotPrimary, fmt::format("a quorum of replication group {} did not confirm view {}; retry shortly", group_, view)};
}

void ViewConfirmation::probe_if_due() {
  if (calls_.empty()) return;
  const std::uint64_t confirmed = confirmed_round();
  if (calls_.back().round <= confirmed || (confirmed < sent_round_ && clock_.monotonic() < resend_at_)) return;
  resend_at_ = clock_.monotonic() + kConfirmationResend;
  broadcast_({.nonce = (nonce_base_ + ++sent_round_) * 2});
}

}  // namespace sluice::node
