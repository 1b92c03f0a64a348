// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "core/base/clock.hpp"
#include "core/client/client.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::client {

inline constexpr std::size_t kOpSessionsMax = 32;  // in one partition; its table has room for partition::kClientsMax clients
inline constexpr std::chrono::milliseconds kOpRepeatPause{100};
// After it was asked for an operation is not sent any more. Whoever gave up on one may have asked for another, which it must not undo.
inline constexpr std::chrono::seconds kOpSendMax{20};
static_assert(kOpSendMax < kOperationDeadline);

// The operations of one client in one partition, each with a number, so that one whose answer is lost can be sent again until it has one
// and is carried out once. To the partition a session is a client with at most one operation under way: none waits for the answer of
// another, and the newest outcome is always remembered. There are as many as are needed at a time; beyond kOpSessionsMax operations wait.
// Thread-safe. Lives as long as its client, and as answers are to come.
class OpSessions : public std::enable_shared_from_this<OpSessions> {
 public:
  using Done = Completion<node::PartitionView>;
  // How operations get to the partition, and time passes.
  struct Link {
    std::function<void(const partition::PartitionOp&, RequestId, Done)> send;
    std::function<void(std::chrono::nanoseconds, std::move_only_function<void()>)> after;
    const Clock* clock = &system_clock();
  };

  explicit OpSessions(Link link) : link_(std::move(link)) {}

  // Errors beside those of the partition: node.busy, if as many wait as may, or this one waited for kOpSendMax. node.undecided: there was
  // no answer to any repetition either.
  void send(partition::PartitionOp op, Done done);

 private:
  struct Call {
    Call(partition::PartitionOp what, Done then, Clock::Monotonic until) : op(std::move(what)), done(std::move(then)), send_until(until) {}
    ~Call();
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    partition::PartitionOp op;
    Done done;
    const Clock::Monotonic send_until;
    RequestId request{};
    std::optional<Error> undecided{};  // from the first attempt that may have been carried out
  };
  using SharedCall = std::shared_ptr<Call>;

  [[nodiscard]] bool is_late(const SharedCall& call) const { return link_.clock->monotonic() >= call->send_until; }
  // Sends it, for the first time or again, or answers that it is too late for that.
  void start(const SharedCall& call);
  void on_answer(const SharedCall& call, Result<node::PartitionView> outcome);
  [[nodiscard]] bool sends_again(const SharedCall& call, const Error& error);

  const Link link_;
  std::mutex mutex_;
  std::vector<RequestId> idle_;  // the next request of each session without an operation; the one used last is at the end
  std::size_t busy_ = 0;         // sessions that have one
  std::deque<SharedCall> waiting_;
};

}  // namespace sluice::client
