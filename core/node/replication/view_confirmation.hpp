// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>

#include "core/base/clock.hpp"
#include "core/base/result.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

inline constexpr std::chrono::milliseconds kConfirmationResend{50};
inline constexpr std::chrono::milliseconds kConfirmationDeadline{1000};

// Whether the message is a probe or a response to one. Neither changes a replica of the same view, so an idle group stays paused.
[[nodiscard]] bool is_probe_traffic(const vsr::Message& message);

// Proves that no later view had started when a call was made: afterwards, a quorum responded that it is normal in this view. Safety does
// not depend on clocks. A probe is a request_start_view with a fresh nonce, to which every release responds. Calls that arrive while a
// probe is outstanding share the next one.
class ViewConfirmation {
 public:
  using Done = std::move_only_function<void(Result<void>)>;
  // Sends the message to all other replicas. Must not call this object.
  using Broadcast = std::function<void(const vsr::RequestStartView&)>;

  ViewConfirmation(GroupId group, const vsr::ReplicaConfig& config, const vsr::Replica& replica, const Clock& clock, Broadcast broadcast);

  // `done` succeeds once the replica's current view is confirmed and `op` is applied. Errors: node.not_primary.
  void add(Op op, Done done);
  void on_message(const vsr::Message& message);
  // Completes calls and sends probes. Call it after each step of the replica, and every kConfirmationResend while calls are pending.
  void advance(Op applied);
  void fail_all(const Error& cause);
  [[nodiscard]] bool empty() const { return calls_.empty(); }

 private:
  struct Call {
    View view;
    std::uint64_t round = 0;  // the first probe that was sent after the call
    Op op;
    Clock::Monotonic deadline;
    Done done;
  };

  [[nodiscard]] bool takes_part_in(View view) const;
  [[nodiscard]] std::uint64_t confirmed_round() const;
  [[nodiscard]] Error unconfirmed(View view) const;
  void probe_if_due();

  const GroupId group_;
  const vsr::ReplicaIndex self_;
  const vsr::Quorums quorums_;
  const std::uint64_t nonce_base_;  // differs between starts
  const vsr::Replica& replica_;
  const Clock& clock_;
  Broadcast broadcast_;
  std::list<Call> calls_;  // oldest first
  std::uint64_t sent_round_ = 0;
  std::array<std::uint64_t, vsr::kReplicasMax> answered_{};  // the newest round, by replica
  Clock::Monotonic resend_at_{};
};

}  // namespace sluice::node
