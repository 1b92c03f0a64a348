// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <sluice/context.hpp>

#include "framer.hpp"

namespace sluice::syslog_source {

struct Received {
  Message message;
  std::string sender;  // IP address
};

// A bounded queue from the listener's thread to the worker.
class Inbox {
 public:
  Inbox(const Context& context, std::size_t max_bytes)
      : context_(context),
        received_(context.counter("messages_received", "Syslog messages read from the network.")),
        max_bytes_(max_bytes) {}

  // Empties `messages`. Blocks while the queue is full, which pushes back on TCP senders.
  void put(std::vector<Message>& messages, const std::string& sender) {
    if (messages.empty()) return;
    std::unique_lock lock(mutex_);
    has_space_.wait(lock, [this] { return closing_ || bytes_ < max_bytes_; });
    const bool was_empty = queue_.empty();
    for (Message& message : messages) {
      bytes_ += sizeof(Received) + message.text.capacity();
      queue_.push_back({std::move(message), sender});
    }
    lock.unlock();
    received_.add(messages.size());
    messages.clear();
    if (was_empty) context_.wake();
    has_messages_.notify_one();
  }

  void take_all(std::deque<Received>& out) {
    const std::scoped_lock lock(mutex_);
    for (Received& received : queue_) out.push_back(std::move(received));
    queue_.clear();
    bytes_ = 0;
    has_space_.notify_one();
  }

  // No `put` follows.
  void end() {
    const std::scoped_lock lock(mutex_);
    ended_ = true;
    has_messages_.notify_one();
  }

  // Returns when there is a message, the inbox has ended or the connector is cancelled.
  void wait() {
    std::unique_lock lock(mutex_);
    has_messages_.wait(lock, context_.stop(), [this] { return ended_ || !queue_.empty(); });
  }

  // Makes `put` return at once from now on.
  void unblock() {
    const std::scoped_lock lock(mutex_);
    closing_ = true;
    has_space_.notify_one();
  }

 private:
  const Context& context_;
  const Counter received_;
  const std::size_t max_bytes_;
  std::mutex mutex_;
  std::condition_variable has_space_;
  std::condition_variable_any has_messages_;
  std::vector<Received> queue_;
  std::size_t bytes_ = 0;
  bool closing_ = false;
  bool ended_ = false;
};

}  // namespace sluice::syslog_source
