// SPDX-License-Identifier: Apache-2.0
// Lets the conformance suite break a connector's connections. For a real server, see fault_proxy.hpp.
#pragma once

#include <atomic>
#include <cstdint>

namespace sluice::testing {

// The network between a connector and its server. Thread-safe.
class ConnectionFaults {
 public:
  ConnectionFaults() = default;
  ConnectionFaults(const ConnectionFaults&) = delete;
  ConnectionFaults& operator=(const ConnectionFaults&) = delete;
  virtual ~ConnectionFaults() = default;

  // Closes the open connections, as a server's idle timeout does.
  virtual void drop_connections() = 0;
  // While the server is down, it has no connections and refuses new ones.
  virtual void set_server_down(bool down) = 0;
  // Resets the connection that carries the next request. The server does not receive the request.
  void lose_next_request() { loses_request_ = true; }
  // Resets the connection that carries the next response. The connector does not receive the response.
  void lose_next_response() { loses_response_ = true; }

  // Totals since construction.
  [[nodiscard]] std::uint64_t connections() const { return connections_; }
  [[nodiscard]] std::uint64_t lost_messages() const { return lost_messages_; }

 protected:
  enum class Message : std::uint8_t { kRequest, kResponse };

  void count_connection() { ++connections_; }
  // Returns true once after lose_next_request or lose_next_response.
  [[nodiscard]] bool loses(Message message);

 private:
  std::atomic<bool> loses_request_{false};
  std::atomic<bool> loses_response_{false};
  std::atomic<std::uint64_t> connections_{0};
  std::atomic<std::uint64_t> lost_messages_{0};
};

// The connection of a back end in memory. Like a client library, it throws std::system_error, and stays broken until the next connect.
class FakeConnection final : public ConnectionFaults {
 public:
  void connect();
  // The back end calls send before it executes a request, and receive afterwards.
  void send() { carry(Message::kRequest); }
  void receive() { carry(Message::kResponse); }

  void drop_connections() override { is_open_ = false; }
  void set_server_down(bool down) override;

 private:
  void carry(Message message);

  std::atomic<bool> is_open_{false};
  std::atomic<bool> is_down_{false};
};

// A conformance subject with this second base class also gets the tests that break connections.
class ConnectedSubject {
 public:
  virtual ~ConnectedSubject() = default;
  [[nodiscard]] virtual ConnectionFaults& connection_faults() = 0;
};

template <typename Subject>
class WithFakeConnection : public Subject, public ConnectedSubject {
 public:
  ConnectionFaults& connection_faults() override { return connection_; }

 protected:
  FakeConnection connection_;
};

}  // namespace sluice::testing
