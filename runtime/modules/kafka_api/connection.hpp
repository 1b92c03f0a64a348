// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <mutex>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/access/transport.hpp"
#include "runtime/modules/kafka_api/broker/fetch_session.hpp"
#include "runtime/modules/kafka_api/counters.hpp"
#include "runtime/modules/kafka_api/event_loop.hpp"
#include "runtime/modules/kafka_api/produce_memory.hpp"
#include "runtime/modules/kafka_api/sasl.hpp"

namespace sluice::kafka_api {

inline constexpr std::size_t kLoginFrameBytesMax = 16U << 10;  // before a client has logged in
inline constexpr std::size_t kConnectionBytesInFlightMax = 8U << 20;
// librdkafka sends a request for each partition. The more of them wait together, the more share one sync.
inline constexpr std::size_t kConnectionRequestsInFlightMax = 2048;
inline constexpr std::chrono::seconds kLoginTimeout{30};
inline constexpr std::chrono::seconds kTransferTimeout{60};  // without progress in the middle of a request or response
inline constexpr std::chrono::minutes kIdleTimeout{10};
// Of a connection that the coordinator would close at its next transactional request. KafkaJS does not repeat such a request.
inline constexpr std::chrono::seconds kStaleIdleTimeout{1};

// What the connections of all ports share. Thread-safe.
class ConnectionContext {
 public:
  Dispatcher dispatcher;  // constant while connections are open
  std::shared_ptr<Counters> counters = std::make_shared<Counters>();
  std::function<void()> on_close;                  // of a connection; constant like the dispatcher
  std::function<Clock::Monotonic()> stale_before;  // see GroupCoordinator::stale_before(); also constant
  ProduceMemory produce_memory;
  MemoryAccount response_memory;  // from the first read of a fetch until its response is written
  MemoryAccount session_memory;

  [[nodiscard]] std::shared_ptr<const http::Credentials> credentials() const {
    const std::lock_guard lock(mutex_);
    return credentials_;
  }
  void set_credentials(http::Credentials credentials) {
    const std::lock_guard lock(mutex_);
    credentials_ = std::make_shared<const http::Credentials>(std::move(credentials));
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const http::Credentials> credentials_;
};

// Reads the requests of one client and writes the responses in the same order. Runs on its event loop, which owns it while it is open.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(std::shared_ptr<EventLoop> loop, std::shared_ptr<ConnectionContext> context,
             boost::asio::generic::stream_protocol::socket socket, Caller caller);

  void start();
  // Logs the reason, if there is one.
  void close(std::string_view reason = {});
  void check_timeouts();
  // Applies new API keys. Closes the connection if its key is gone or has other rights.
  void check_key();
  // Also true for an anonymous client that has a role.
  [[nodiscard]] bool is_logged_in() const { return caller_->key.role != http::Role::kAnonymous; }

 private:
  class Handle;
  struct Slot {
    ByteVector response{};
    std::optional<MemoryCharge> charge{};
    std::size_t bytes = 0;
    bool allows_next = false;
    bool is_finished = false;
  };
  using Time = std::chrono::steady_clock::time_point;

  void begin_requests();
  void read_size();
  void read_body();
  void read_into(MutableBytes buffer, void (Connection::*then)());
  void on_frame();
  void dispatch_if_possible();
  void dispatch(const std::shared_ptr<const std::byte[]>& frame, Bytes bytes, std::size_t reserved);
  void retry_dispatch_later();
  void resume_reading(std::uint64_t number);
  void apply(const SaslSession::Step& step);
  [[nodiscard]] Slot* find_slot(std::uint64_t number);
  void finish(std::uint64_t number, ByteVector response, MemoryCharge charge);
  void write_finished();
  void on_written(std::size_t bytes);

  const std::shared_ptr<EventLoop> loop_;  // first: the socket and the timers need it
  const std::shared_ptr<ConnectionContext> context_;
  http::Transport transport_;
  boost::asio::steady_timer request_timer_;
  boost::asio::steady_timer memory_timer_;
  std::optional<EventLoop::Connections::iterator> position_;  // absent once closed
  std::shared_ptr<const Caller> caller_;
  SaslSession sasl_;
  FetchSession fetch_session_;
  std::string failure_;  // the connection closes after its last response

  std::unique_ptr<std::byte[]> input_;  // only once small Produce requests overlap, so that one system call reads many
  Bytes unread_;                        // of input_
  std::array<std::byte, sizeof(std::int32_t)> size_bytes_{};
  std::shared_ptr<std::byte[]> frame_;  // being read, or waiting for its turn
  std::size_t frame_size_ = 0;
  bool frame_is_complete_ = false;
  std::optional<std::uint64_t> paused_for_;  // the Produce request that must be queued before the next read

  std::deque<Slot> slots_;  // requests whose responses are not written yet
  std::uint64_t first_slot_ = 0;
  std::size_t slot_bytes_ = 0;
  std::size_t written_ = 0;  // of the first slot
  bool is_writing_ = false;
  const Time opened_at_ = std::chrono::steady_clock::now();
  Time active_at_ = opened_at_;
};

}  // namespace sluice::kafka_api
