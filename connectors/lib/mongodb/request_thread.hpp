// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <mutex>
#include <thread>

namespace sluice::mongodb {

// Runs one request at a time, always on the same thread. glibc gives a new thread any free arena, so with a thread for each request, every
// arena would grow to the size of the largest request.
class RequestThread {
 public:
  RequestThread();

  // Waits for the previous request first.
  void start(std::function<bool()> request);
  // Returns or throws the result of the last request. Call it at most once after start().
  [[nodiscard]] bool finish();
  void wait() const;
  [[nodiscard]] bool is_idle_within(std::chrono::milliseconds time) const;

 private:
  void serve(const std::stop_token& stop);

  std::function<bool()> request_;  // the caller's thread destroys it, because it can own objects of the driver
  std::future<bool> result_;
  std::mutex mutex_;
  std::condition_variable_any started_;
  std::packaged_task<bool()> task_;  // guarded by `mutex_`
  std::jthread thread_;
};

}  // namespace sluice::mongodb
