// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include <sluice/context.hpp>
#include <sluice/listener/session.hpp>

namespace sluice::listeners {

// Whether the sender has no way to learn that it must repeat the frame.
[[nodiscard]] inline bool is_only_copy(const Frame& frame) {
  return frame.acknowledgement.empty();
}

// The queue from the loop's thread to the worker. The loop bounds it by reading only while it has space.
class Inbox {
 public:
  Inbox(const Context& context, Counter received, std::size_t max_bytes) : context_(context), received_(received), max_bytes_(max_bytes) {}

  [[nodiscard]] bool has_space() {
    const std::scoped_lock lock(mutex_);
    return bytes_ < max_bytes_;
  }

  // Empties `frames`.
  void put(Frames& frames) {
    if (frames.empty()) return;
    std::unique_lock lock(mutex_);
    const bool was_empty = queue_.empty();
    for (Frame& frame : frames) {
      bytes_ += sizeof(Frame) + frame.bytes.capacity() + frame.acknowledgement.size() + frame.label.size();
      queue_.push_back(std::move(frame));
    }
    lock.unlock();
    received_.add(frames.size());
    frames.clear();
    if (was_empty) context_.wake();
    has_frames_.notify_one();
  }

  // Returns whether the queue was full.
  bool take_all(std::deque<Frame>& out) {
    const std::scoped_lock lock(mutex_);
    for (Frame& frame : queue_) out.push_back(std::move(frame));
    queue_.clear();
    return std::exchange(bytes_, 0) >= max_bytes_;
  }

  [[nodiscard]] bool may_yield_only_copies() {
    const std::scoped_lock lock(mutex_);
    return !ended_ || std::ranges::any_of(queue_, is_only_copy);
  }

  // No `put` follows.
  void end() {
    const std::scoped_lock lock(mutex_);
    ended_ = true;
    has_frames_.notify_one();
  }

  // Waits for a frame. Returns false if the inbox has ended without one, or the connector is cancelled.
  [[nodiscard]] bool wait() {
    std::unique_lock lock(mutex_);
    has_frames_.wait(lock, context_.stop(), [this] { return ended_ || !queue_.empty(); });
    return !queue_.empty() && !context_.cancelled();
  }

 private:
  const Context& context_;
  const Counter received_;
  const std::size_t max_bytes_;
  std::mutex mutex_;
  std::condition_variable_any has_frames_;
  Frames queue_;
  std::size_t bytes_ = 0;
  bool ended_ = false;
};

}  // namespace sluice::listeners
