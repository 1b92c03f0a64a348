// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mongodb/request_thread.hpp"

#include <utility>

namespace sluice::mongodb {

RequestThread::RequestThread() : thread_([this](const std::stop_token& stop) { serve(stop); }) {}

void RequestThread::serve(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (started_.wait(lock, stop, [this] { return task_.valid(); })) {
    std::packaged_task<bool()> task = std::exchange(task_, {});
    lock.unlock();
    task();
    lock.lock();
  }
}

void RequestThread::start(std::function<bool()> request) {
  wait();
  request_ = std::move(request);
  {
    const std::lock_guard lock(mutex_);
    task_ = std::packaged_task<bool()>(std::ref(request_));
    result_ = task_.get_future();
  }
  started_.notify_one();
}

bool RequestThread::finish() {
  wait();
  request_ = nullptr;
  return result_.get();
}

void RequestThread::wait() const {
  if (result_.valid()) result_.wait();
}

bool RequestThread::is_idle_within(std::chrono::milliseconds time) const {
  return !result_.valid() || result_.wait_for(time) == std::future_status::ready;
}

}  // namespace sluice::mongodb
