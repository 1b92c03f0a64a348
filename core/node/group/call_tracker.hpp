// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "core/base/lifetime.hpp"
#include "core/base/result.hpp"
#include "core/log/entry_log.hpp"

namespace sluice::node {

// Counts a group's outstanding asynchronous calls, so that closing the group can wait for them.
class CallTracker {
 public:
  // `on_completed` runs after each tracked completion.
  explicit CallTracker(std::function<void()> on_completed) : on_completed_(std::move(on_completed)) {}

  // Wraps a completion that is certain to run before the tracker is destroyed.
  template <typename T, typename Use>
  [[nodiscard]] log::Completion<T> tracked(Use use) {
    ++outstanding_;
    return [this, use = std::move(use)](Result<T> outcome) mutable {
      use(std::move(outcome));
      --outstanding_;
      on_completed_();
    };
  }
  // Like tracked(), but the completion is dropped if it arrives after the tracker is destroyed.
  template <typename T, typename Use>
  [[nodiscard]] log::Completion<T> guarded(Use use) {
    return lifetime_.guard(tracked<T>(std::move(use)));
  }
  [[nodiscard]] bool idle() const { return outstanding_ == 0; }

 private:
  std::function<void()> on_completed_;
  std::size_t outstanding_ = 0;
  Lifetime lifetime_;
};

}  // namespace sluice::node
