// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace sluice::http_server {

// The server's side of one HTTP/2 connection, without I/O. A connector that serves HTTP/2 implements it, so that the others need no
// library for it. Everything is called on the listener's thread.
class Http2Connection {
 public:
  // [any thread] Runs a task on the listener's thread and then sends the output, unless the connection has ended.
  using Defer = std::function<void(std::function<void()> task)>;

  virtual ~Http2Connection() = default;

  // The first bytes are the client's preface.
  virtual void receive(std::string_view bytes) = 0;
  // Applies the timeouts, and returns the next bytes to send, if any. The listener calls it at least once a second.
  [[nodiscard]] virtual std::string output() = 0;
  // No request is in progress.
  [[nodiscard]] virtual bool is_idle() const = 0;
  // The socket must be closed.
  [[nodiscard]] virtual bool is_finished() const = 0;
};

}  // namespace sluice::http_server
