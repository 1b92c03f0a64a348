// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include <boost/asio/ip/tcp.hpp>

#include "core/bus/link.hpp"
#include "core/bus/session.hpp"

namespace sluice::bus {

using Tcp = boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;
using Time = std::chrono::steady_clock;

// Opens a socket or acceptor. Asio's own open() would let plugin processes inherit the descriptor.
template <typename Socket>
[[nodiscard]] ErrorCode open_socket(Socket& socket, Tcp protocol) {
  const int descriptor = ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return {errno, boost::system::system_category()};
  ErrorCode error;
  if (socket.assign(protocol, descriptor, error)) {
    ::close(descriptor);
    return error;
  }
  return socket.set_option(Tcp::socket::reuse_address(true), error);
}

// Drives a Session over a non-blocking socket and enforces its deadlines. Bus thread only.
// Any call may close the connection, so the caller must hold its own shared_ptr.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // Returns the link that the connection serves from now on.
    virtual Link& on_established(Connection& connection, PeerIndex peer) = 0;
    virtual void on_closed(Connection& connection, const Error& reason) = 0;
  };

  Connection(Owner& owner, const LocalNode& local, Tcp::socket socket, Tcp::endpoint remote, std::optional<PeerIndex> dialed);

  void dial();
  // Starts the handshake on a connected socket.
  void start();
  // Writes queued frames.
  void flush();
  // Checks deadlines and sends a keepalive if one is due.
  void tick();
  // Closes the socket and tells the owner, once.
  void close(const Error& reason);
  // Writes what the socket accepts now and closes it without telling the owner.
  void shut_down();

  // The dialed or authenticated member.
  [[nodiscard]] std::optional<PeerIndex> peer() const { return dialed_ ? dialed_ : session_.peer(); }
  [[nodiscard]] const Tcp::endpoint& remote() const { return remote_; }

 private:
  void await_readable();
  void read();
  [[nodiscard]] Result<void> process_input();
  [[nodiscard]] Result<std::size_t> read_socket(MutableBytes destination);
  [[nodiscard]] Result<void> fill_output();
  // Returns whether the socket accepted any bytes.
  bool write_socket();

  Owner& owner_;
  const LocalNode& local_;
  Tcp::socket socket_;
  Tcp::endpoint remote_;
  std::optional<PeerIndex> dialed_;
  Session session_;
  Link* link_ = nullptr;  // set once established
  PeerIndex link_peer_ = 0;
  Time::time_point created_at_ = Time::now();
  Time::time_point read_at_ = created_at_;
  Time::time_point written_at_ = created_at_;
  std::size_t read_budget_ = 0;
  bool connected_ = false;
  bool awaiting_writable_ = false;
  bool write_failed_ = false;
  bool closed_ = false;
};

}  // namespace sluice::bus
