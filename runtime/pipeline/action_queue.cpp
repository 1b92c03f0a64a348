// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/action_queue.hpp"

#include <fmt/format.h>

namespace sluice::pipeline {

bool PendingAction::begin() {
  const std::lock_guard lock(mutex_);
  if (stage_ == Stage::kWithdrawn) return false;
  stage_ = Stage::kRunning;
  return true;
}

void PendingAction::finish(ActionResult result) {
  const std::lock_guard lock(mutex_);
  if (!result_) result_ = std::move(result);
  finished_.notify_all();
}

ActionResult PendingAction::await(const ActionWait& wait) {
  std::unique_lock lock(mutex_);
  if (finished_.wait_for(lock, wait.stop, wait.timeout, [this] { return result_.has_value(); })) return *std::move(result_);
  const char* const effect = stage_ == Stage::kRunning ? "it has begun and may still take effect" : "it has not begun and will not run";
  stage_ = Stage::kWithdrawn;
  if (wait.stop.stop_requested()) {
    return fail(sluice::Errc::kShuttingDown,
                fmt::format("the daemon stopped during action '{}' of {}; {}", call_.name, connector_, effect));
  }
  return fail(sluice::Errc::kTimeout,
              fmt::format("action '{}' of {} did not finish within {} ms; {}", call_.name, connector_, wait.timeout.count(), effect));
}

void ActionQueue::open() {
  const std::lock_guard lock(mutex_);
  open_ = true;
}

void ActionQueue::close(const Error& why) {
  const std::lock_guard lock(mutex_);
  open_ = false;
  for (const auto& queued : actions_) {
    if (const auto action = queued.lock()) action->finish(fail(why));
  }
  actions_.clear();
  empty_.store(true, std::memory_order_release);
}

bool ActionQueue::push(const std::shared_ptr<PendingAction>& action) {
  const std::lock_guard lock(mutex_);
  if (!open_) return false;
  std::erase_if(actions_, [](const auto& queued) { return queued.expired(); });
  actions_.emplace_back(action);
  empty_.store(false, std::memory_order_release);
  return true;
}

std::shared_ptr<PendingAction> ActionQueue::begin_next() {
  if (empty()) return nullptr;
  const std::lock_guard lock(mutex_);
  std::shared_ptr<PendingAction> next;
  while (!next && !actions_.empty()) {
    next = actions_.front().lock();
    actions_.pop_front();
    if (next && !next->begin()) next.reset();
  }
  empty_.store(actions_.empty(), std::memory_order_release);
  return next;
}

}  // namespace sluice::pipeline
