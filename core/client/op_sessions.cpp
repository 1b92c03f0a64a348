// SPDX-License-Identifier: Apache-2.0
#include "core/client/op_sessions.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "core/node/errc.hpp"
#include "core/node/node.hpp"

namespace sluice::client {
namespace {

RequestId new_session() {
  return {system_random().next_u128(), RequestNumber(1)};
}

bool is_in_log(const Error& refusal) {
  return std::ranges::any_of(refusal.context(), [](const auto& item) { return item.first == node::kRefusedAsOp; });
}

}  // namespace

// The node is gone, and with it the timer or the answer that this waited for.
OpSessions::Call::~Call() {
  if (done) done(fail(Errc::kStopped, "the node has stopped"));
}

void OpSessions::send(partition::PartitionOp op, Done done) {
  const auto call = std::make_shared<Call>(std::move(op), std::move(done), link_.clock->monotonic() + kOpSendMax);
  {
    std::unique_lock lock(mutex_);
    if (busy_ == kOpSessionsMax) {
      if (waiting_.size() < node::kPendingOpsMax) return waiting_.push_back(call);
      lock.unlock();
      return std::exchange(call->done, {})(fail(Errc::kBusy, fmt::format("{} operations are already waiting", node::kPendingOpsMax)));
    }
    ++busy_;
    call->request = idle_.empty() ? new_session() : idle_.back();
    if (!idle_.empty()) idle_.pop_back();
  }
  start(call);
}

void OpSessions::start(const SharedCall& call) {
  if (is_late(call)) {
    const Error waited(Errc::kBusy, fmt::format("the operation waited for others for {} s, and was not sent", kOpSendMax.count()));
    return on_answer(call, fail(call->undecided.value_or(waited)));
  }
  link_.send(call->op, call->request,
             [self = shared_from_this(), call](Result<node::PartitionView> outcome) { self->on_answer(call, std::move(outcome)); });
}

// Once an attempt may have been carried out, "not now" is no answer any more: only the log's own is.
bool OpSessions::sends_again(const SharedCall& call, const Error& error) {
  if (error.is(node::Errc::kUndecided) && !call->undecided) call->undecided = error;
  if (!call->undecided || error.kind() != ErrorKind::kRetry || is_late(call)) return false;
  link_.after(kOpRepeatPause, [self = shared_from_this(), call] { self->start(call); });
  return true;
}

void OpSessions::on_answer(const SharedCall& call, Result<node::PartitionView> outcome) {
  if (!outcome && sends_again(call, outcome.error())) return;
  if (outcome || is_in_log(outcome.error())) {
    call->request.number = call->request.number.next();
  } else if (call->undecided) {
    // Nobody knows whether it has used its number, or still will.
    call->request = new_session();
    if (outcome.error().kind() == ErrorKind::kRetry) outcome = fail(*call->undecided);
  } else if (outcome.error().is(Errc::kProducerUnknown)) {
    // Others have pushed the session out of the partition's table while it was idle. All that it ever sent has its answer.
    call->request = new_session();
    return start(call);
  }
  SharedCall next;
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) {
      --busy_;
      idle_.push_back(call->request);
    } else {
      next = std::move(waiting_.front());
      waiting_.pop_front();
      next->request = call->request;
    }
  }
  std::exchange(call->done, {})(std::move(outcome));
  if (next) start(next);
}

}  // namespace sluice::client
