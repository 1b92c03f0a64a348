// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>

#include "core/base/random.hpp"
#include "core/bus/bus.hpp"

namespace sluice::node {

// Request and response between the runtimes of two nodes. The bodies are opaque. A request is delivered at most once. Thread-safe.
class PeerCalls {
 public:
  using Respond = std::function<void(ByteVector)>;
  // Runs on the bus thread, which it must not block. It may respond later, from any thread, while the node exists.
  using Handler = std::function<void(ByteVector, Respond)>;

  explicit PeerCalls(bus::Bus& bus) : bus_(bus) {}

  // When this returns, the previous handler is not running.
  void set_handler(Handler handler);
  // Errors: bus.unreachable; the peer may still have executed the request. [blocking]
  [[nodiscard]] Result<ByteVector> call(bus::PeerIndex peer, ByteVector request, std::chrono::milliseconds timeout,
                                        const std::stop_token& stop = {});

  void on_call(bus::PeerIndex peer, Bytes frame);
  void on_reply(Bytes frame);
  void on_link_down(bus::PeerIndex peer);

 private:
  struct Waiter {
    bus::PeerIndex peer = 0;
    std::optional<ByteVector> response{};  // empty bytes: the peer has no handler, or the link is gone
  };

  bus::Bus& bus_;
  std::mutex handler_mutex_;
  Handler handler_;
  std::mutex mutex_;
  std::condition_variable_any answered_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::uint64_t next_id_ = system_random().next();
};

}  // namespace sluice::node
