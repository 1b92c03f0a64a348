// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parallel/helper_pool.hpp"

#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "runtime/base/cpu_count.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kHelpersMax = 7;
constexpr std::size_t kQueuedHelperTasksMax = 64;

class HelperPool {
 public:
  void offer(std::function<void()> task) {
    {
      const std::lock_guard lock(mutex_);
      if (tasks_.size() == kQueuedHelperTasksMax) tasks_.pop_front();
      tasks_.push_back(std::move(task));
      if (idle_ < tasks_.size() && threads_.size() < std::max<std::size_t>(helper_count(), 1)) start_thread();
    }
    offered_.notify_one();
  }

 private:
  void start_thread() {
    try {
      threads_.emplace_back([this] { serve(); });
    } catch (const std::system_error&) {
      return;  // at the limit of threads, callers do the work themselves
    }
  }

  [[noreturn]] void serve() {
    ::pthread_setname_np(::pthread_self(), "sluice-helper");
    for (;;) {
      std::unique_lock lock(mutex_);
      ++idle_;
      offered_.wait(lock, [this] { return !tasks_.empty(); });
      --idle_;
      const std::function<void()> task = std::move(tasks_.front());
      tasks_.pop_front();
      lock.unlock();
      task();
    }
  }

  std::mutex mutex_;
  std::condition_variable offered_;
  std::deque<std::function<void()>> tasks_;
  std::vector<std::thread> threads_;
  std::size_t idle_ = 0;
};

}  // namespace

std::size_t helper_count() {
  static const std::size_t kCount = std::min(std::max<std::size_t>(usable_cpus(), 1) - 1, kHelpersMax);
  return kCount;
}

void offer_to_helper(std::function<void()> task) {
  // Never destroyed, because its threads outlive main().
  static auto* const kPool = new HelperPool;
  kPool->offer(std::move(task));
}

}  // namespace sluice::transform
