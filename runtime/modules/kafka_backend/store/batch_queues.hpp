// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

namespace sluice::store::kafka {

// Named queues, each with a thread that takes all waiting jobs at once. An idle queue releases its thread and its State. Thread-safe.
template <typename Job, typename State = std::monostate>
class BatchQueues {
 public:
  using Handler = std::function<void(const std::string& name, State& state, std::vector<Job>& jobs)>;

  BatchQueues(std::chrono::seconds idle_max, Handler handler) : idle_max_(idle_max), handler_(std::move(handler)) {}
  ~BatchQueues() {
    std::unique_lock lock(mutex_);
    closed_ = true;
    lock.unlock();
    for (auto& [name, queue] : queues_) queue.thread.request_stop();
    for (auto& [name, queue] : queues_) queue.thread.join();
  }

  void push(const std::string& name, Job job) {
    std::jthread ended;  // joined after the lock is released
    const std::lock_guard lock(mutex_);
    if (closed_) return;
    Queue& queue = queues_[name];
    queue.jobs.push_back(std::move(job));
    queue.filled.notify_one();
    if (std::exchange(queue.running, true)) return;
    ended = std::exchange(queue.thread, std::jthread([this, name, &queue](const std::stop_token& stop) { run(name, queue, stop); }));
  }

  // For the handler: removes the jobs that have arrived since it was called.
  [[nodiscard]] std::vector<Job> take(const std::string& name) {
    const std::lock_guard lock(mutex_);
    return std::exchange(queues_.at(name).jobs, {});
  }

 private:
  struct Queue {
    std::vector<Job> jobs;
    std::condition_variable_any filled;
    bool running = false;
    std::jthread thread;
  };

  void run(const std::string& name, Queue& queue, const std::stop_token& stop) {
    State state{};
    std::unique_lock lock(mutex_);
    while (queue.filled.wait_for(lock, stop, idle_max_, [&] { return !queue.jobs.empty(); }) && !closed_) {
      std::vector<Job> jobs = std::exchange(queue.jobs, {});
      lock.unlock();
      handler_(name, state, jobs);
      jobs.clear();
      lock.lock();
    }
    queue.running = false;
  }

  const std::chrono::seconds idle_max_;
  const Handler handler_;
  std::mutex mutex_;
  bool closed_ = false;
  std::map<std::string, Queue> queues_;
};

}  // namespace sluice::store::kafka
