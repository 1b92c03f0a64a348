// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/waiter_queue.hpp"

#include <algorithm>
#include <utility>

namespace sluice::log {

void WaiterQueue::add(Op op, Completion<void> done) {
  if (waiters_.empty() || waiters_.back().op <= op) return waiters_.push_back({op, std::move(done)});
  waiters_.insert(std::ranges::upper_bound(waiters_, op, {}, &Waiter::op), Waiter{op, std::move(done)});
}

bool WaiterQueue::release_one(Op reached) {
  if (waiters_.empty() || waiters_.front().op > reached) return false;
  Completion<void> done = std::move(waiters_.front().done);
  waiters_.pop_front();
  done({});
  return true;
}

void WaiterQueue::lower_to(Op op) {
  for (Waiter& waiter : waiters_) waiter.op = std::min(waiter.op, op);
}

void WaiterQueue::fail_after(Op op, const Error& error) {
  std::deque<Waiter> failed;
  for (; !waiters_.empty() && waiters_.back().op > op; waiters_.pop_back()) failed.push_front(std::move(waiters_.back()));
  for (Waiter& waiter : failed) waiter.done(fail(error));
}

void WaiterQueue::fail_all(const Error& error) {
  std::deque<Waiter> failed;
  failed.swap(waiters_);
  for (Waiter& waiter : failed) waiter.done(fail(error));
}

}  // namespace sluice::log
