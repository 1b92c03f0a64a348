// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>

#include "core/log/entry_log.hpp"

namespace sluice::log {

// Callers that wait for the log to reach an op, ordered by op and then by arrival. Their callbacks may re-enter the queue.
class WaiterQueue {
 public:
  [[nodiscard]] bool empty() const { return waiters_.empty(); }
  void add(Op op, Completion<void> done);
  // Completes the first waiter if its op is at most `reached`. Returns whether it did.
  bool release_one(Op reached);
  // Makes the waiters for later ops wait for `op` instead.
  void lower_to(Op op);
  void fail_after(Op op, const Error& error);
  void fail_all(const Error& error);

 private:
  struct Waiter {
    Op op;
    Completion<void> done;
  };

  std::deque<Waiter> waiters_;
};

}  // namespace sluice::log
