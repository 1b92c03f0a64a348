// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace sluice::logging {

// Writes to standard error without depending on its reader. A call writes directly while the reader keeps up. Once it does not, text is
// queued in order, and a thread writes it until the queue is empty. Thread-safe. Never destroy it, because that thread may block for ever.
class StderrQueue {
 public:
  static constexpr std::size_t kQueuedBytesMax = 1U << 20;

  // Returns false, and drops the text, if the queue is full.
  bool write(std::string_view text);
  // Returns when the queue is empty, or after the timeout.
  void flush(std::chrono::milliseconds timeout);

 private:
  void drain();

  std::mutex mutex_;
  std::condition_variable drained_;
  std::string queued_;
  bool is_draining_ = false;
  std::thread drainer_;
};

}  // namespace sluice::logging
