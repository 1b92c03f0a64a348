// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>

#include "runtime/modules/mirror/commands/mirror.hpp"

namespace sluice::app {

// Whether a database or the daemon may have refused an action because it has too many connections.
[[nodiscard]] bool may_be_overload(const Error& error);

// Runs the tasks of a comparison on several threads, and on fewer after a server has refused one.
class CompareWorkers {
 public:
  // Returns false if it was refused. It then runs once more, alone, and that result is ignored.
  using Task = std::function<bool(std::size_t index, bool is_alone)>;

  // A rate limit needs a single thread, which ReadPace relies on.
  explicit CompareWorkers(const MirrorOptions& options) : threads_(options.rows_per_second > 0 ? 1 : options.jobs) {}

  // Returns after all tasks have ended.
  void run(std::size_t count, const Task& task);

 private:
  std::atomic<int> threads_;
};

}  // namespace sluice::app
