// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include <sluice/context.hpp>

#include "connectors/lib/sql/watch/server_session.hpp"

namespace sluice::sql {

inline constexpr const char* kStallText = "the connection has stopped carrying data";
inline constexpr const char* kStallHint = "The connector reconnects. If this repeats, check the proxies and firewalls before the server.";

// Tells a stalled connection from a long statement, which no timeout can do. While the client waits and no byte moves, a thread asks the
// server about the session over a second connection. If the server waits too, or has ended the session, the thread shuts the socket down.
//
// It asks after each 15 s of silence, and acts after two such results in a row. A slow link can look stalled, so that number doubles if the
// next connection also falls silent within five minutes. The watch misses a stall if the second connection is refused, if it reaches
// another server or a restarted PostgreSQL, or if a proxy hides the session. The client then waits for its `timeout`, or
// until the daemon reopens the connector. The condition pipeline.long_call prevents that while the server works on a statement.
//
// Until start() or disable(), silence alone is a stall, because the statements of a login are short.
class SessionWatch {
 public:
  // Opens a connection that lasts as long as the result. Called on the watch's thread.
  using Connect = std::function<Query(const std::stop_token&)>;

  // `error_code` is thrown if the socket cannot be duplicated.
  SessionWatch(const Context& context, int socket, const char* error_code);
  SessionWatch(const SessionWatch&) = delete;
  SessionWatch& operator=(const SessionWatch&) = delete;
  // Abandons the session.
  ~SessionWatch();

  void start(ServerSession session, Connect connect);
  // For a session that a second connection could not identify.
  void disable() { thread_ = {}; }
  // Declares that the client keeps sending heartbeats, to which a streaming server responds.
  void expect_heartbeats() { has_heartbeats_ = true; }

  // Repeated calls continue the same wait.
  void begin_wait() { wait_.store(wait_.load(std::memory_order_relaxed) | 1U, std::memory_order_relaxed); }
  // Every few seconds, it also tells the daemon that the call is alive, which may consist of many short statements.
  void end_wait();

  // Makes all I/O on the socket fail. Any thread may call it.
  void interrupt() const;
  [[nodiscard]] bool has_stalled() const { return has_stalled_; }

 private:
  // A number that grows with any activity. Nothing unless the client is waiting for the server.
  [[nodiscard]] std::optional<std::uint64_t> activity() const;
  void run(const std::stop_token& stop);
  // Returns when the silence ends, or when it has proved to be a stall.
  void follow_silence(std::uint64_t silent_at, const std::stop_token& stop);
  // Returns the second connection if the server is doing no work for the session, and null otherwise or in doubt.
  [[nodiscard]] Query probe(const std::stop_token& stop, bool is_long);
  void show_long_call(bool is_long);

  const Context& context_;
  const int socket_;  // a duplicate, because the client libraries close their own after an error
  const std::chrono::steady_clock::time_point opened_ = std::chrono::steady_clock::now();
  std::chrono::steady_clock::time_point shown_alive_ = opened_;  // of the client's thread
  ServerSession session_;
  Connect connect_;
  std::atomic<bool> is_started_ = false;  // publishes session_ and connect_
  std::atomic<std::uint64_t> wait_ = 0;   // odd during a wait
  std::atomic<bool> has_heartbeats_ = false;
  std::atomic<bool> has_stalled_ = false;
  bool shows_long_call_ = false;  // of the watch's thread
  std::jthread thread_;
};

}  // namespace sluice::sql
