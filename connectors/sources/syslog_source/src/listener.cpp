// SPDX-License-Identifier: Apache-2.0
#include "listener.hpp"

#include <fmt/format.h>
#include <linux/sock_diag.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <tuple>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/steady_timer.hpp>

namespace sluice::syslog_source {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using asio::ip::udp;
using boost::system::error_code;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kTick(1);
constexpr std::chrono::seconds kHandshakeTimeout(30);
constexpr std::chrono::minutes kWarningLifetime(5);
constexpr std::chrono::milliseconds kDisconnectGrace(500);
constexpr std::chrono::seconds kBacklogGrace(10);
constexpr std::size_t kBacklogBytes = std::size_t{256} << 10;  // more in one kDisconnectGrace counts as a backlog
constexpr int kKeepaliveIdleSeconds = 120;
constexpr std::string_view kTlsHello = "\x16\x03";

std::string sender_text(const asio::ip::address& address) {
  if (address.is_v4() || !address.to_v6().is_v4_mapped()) return address.to_string();
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
}

// Owned by its pending handlers.
struct Connection {
  Connection(tcp::socket accepted, std::string from, std::size_t max_message_bytes)
      : socket(std::move(accepted)), sender(std::move(from)), framer(max_message_bytes) {}

  [[nodiscard]] bool has_backlog() const {
    error_code ignored;
    return recent_bytes > kBacklogBytes || socket.available(ignored) > 0;
  }

  tcp::socket socket;
  std::optional<asio::ssl::stream<tcp::socket&>> tls;
  asio::steady_timer handshake_timer{socket.get_executor()};
  std::string sender;
  Framer framer;
  bool first_read = true;
  std::size_t recent_bytes = 0;
  std::array<char, 16'384> buffer{};
};

}  // namespace

class Listener::Impl {
 public:
  Impl(const Settings& settings, const Context& context, Inbox& inbox, GapReport& gaps)
      : settings_(settings), context_(context), inbox_(inbox), gaps_(gaps) {
    if (!settings.tls.cert_file.empty()) {
      settings.tls.apply(tls_.emplace(asio::ssl::context::tls_server).native_handle(), "syslog.tls");
      // Senders never read. With an unread session ticket, their close would reset the connection and discard their last messages.
      SSL_CTX_set_num_tickets(tls_->native_handle(), 0);
    }
    try {
      listen(asio::ip::make_address(settings.address));
    } catch (const boost::system::system_error& error) {
      throw ConnectorError("syslog.listen",
                           fmt::format("cannot listen on {} port {}: {}", settings.address, settings.port, error.code().message()),
                           {.hint = "The port must be free (see `ss -ltunp`), and ports below 1024 need CAP_NET_BIND_SERVICE."});
    }
    tick();
    thread_ = std::thread([this] {
      io_.run();
      inbox_.end();
    });
  }

  ~Impl() {
    io_.stop();
    inbox_.unblock();
    thread_.join();
  }

  void finish() {
    asio::post(io_, [this] {
      if (std::exchange(finishing_, true)) return;
      if (acceptor_.is_open()) finish_accepting();
      shut_down_connections(tcp::socket::shutdown_send);
      await_disconnects(Clock::now() + kBacklogGrace);
    });
  }

 private:
  // After backpressure, a sender's kernel holds megabytes that the sender counts as delivered. Closing would discard them.
  void await_disconnects(Clock::time_point limit) {
    for (Connection* connection : connections_) connection->recent_bytes = 0;
    timer_.expires_after(connections_.empty() ? std::chrono::milliseconds(0) : kDisconnectGrace);
    timer_.async_wait([this, limit](error_code) {
      const auto busy = std::ranges::find_if(connections_, &Connection::has_backlog);
      if (busy != connections_.end()) {
        if (Clock::now() < limit) return await_disconnects(limit);
        gaps_.add((*busy)->sender + " was still sending when the source stopped, so its messages in transit are lost");
      }
      cut_off_ = true;
      if (udp_.is_open()) finish_udp();
      shut_down_connections(tcp::socket::shutdown_receive);  // reads return the buffered bytes, and then the end
    });
  }

  void finish_udp() {
    error_code error;
    // A connected socket queues nothing more from other senders. The operation in progress still has its datagram.
    std::ignore = udp_.cancel(error);
    std::ignore = udp_.connect(udp_.local_endpoint(error), error);
    std::ignore = udp_.non_blocking(true, error);
  }

  void read_queued_datagrams() {
    error_code error;
    for (std::size_t total = 0; total < 2 * settings_.queue_bytes.bytes;) {
      const std::size_t size = udp_.receive_from(asio::buffer(datagram_), udp_peer_, 0, error);
      if (error) break;
      put_datagram(size);
      total += size + 1;
    }
    count_drops();
  }

  void put_datagram(std::size_t size) {
    Framer(settings_.max_message_bytes.bytes).datagram({datagram_.data(), size}, messages_);
    inbox_.put(messages_, sender_text(udp_peer_.address()));
  }

  // Senders in the backlog may have written already.
  void finish_accepting() {
    error_code error;
    std::ignore = acceptor_.non_blocking(true, error);
    for (int i = 0; i < tcp::acceptor::max_listen_connections; ++i) {
      tcp::endpoint peer;
      tcp::socket socket = acceptor_.accept(peer, error);
      if (error) break;
      serve(std::move(socket), peer);
    }
    std::ignore = acceptor_.close(error);
  }

  void shut_down_connections(tcp::socket::shutdown_type direction) {
    error_code error;
    for (Connection* connection : connections_) {
      // A TLS handshake still has to send.
      const bool in_handshake = connection->tls && SSL_is_init_finished(connection->tls->native_handle()) == 0;
      if (!in_handshake || cut_off_) std::ignore = connection->socket.shutdown(direction, error);
    }
  }

  void listen(const asio::ip::address& address) {
    if (settings_.protocol != Protocol::kUdp) acceptor_ = tcp::acceptor(io_, tcp::endpoint(address, settings_.port));
    if (settings_.protocol == Protocol::kTcp) return;
    udp_ = udp::socket(io_, udp::endpoint(address, settings_.port));
    udp_.set_option(udp::socket::receive_buffer_size(static_cast<int>(settings_.queue_bytes.bytes)));
    receive_datagram();
  }

  void receive_datagram() {
    udp_.async_receive_from(asio::buffer(datagram_), udp_peer_, [this](error_code error, std::size_t size) {
      if (!error) put_datagram(size);
      cut_off_ ? read_queued_datagrams() : receive_datagram();
    });
  }

  void accept() {
    if (accepting_ || !acceptor_.is_open()) return;
    if (connections_.size() >= settings_.max_connections)
      return warn("syslog.connections", "max_connections is reached, so new senders wait");
    accepting_ = true;
    acceptor_.async_accept(tcp_peer_, [this](error_code error, tcp::socket socket) {
      accepting_ = false;
      if (error && finishing_) return;
      if (error) return warn("syslog.connections", "cannot accept a connection: " + error.message());  // the next tick retries
      serve(std::move(socket), tcp_peer_);
      accept();
    });
  }

  void serve(tcp::socket socket, const tcp::endpoint& peer) {
    error_code ignored;
    std::ignore = socket.set_option(tcp::socket::keep_alive(true), ignored);
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kKeepaliveIdleSeconds, sizeof kKeepaliveIdleSeconds);
    if (cut_off_) std::ignore = socket.shutdown(tcp::socket::shutdown_receive, ignored);
    const auto connection = std::make_shared<Connection>(std::move(socket), sender_text(peer.address()), settings_.max_message_bytes.bytes);
    connections_.insert(connection.get());
    if (!tls_) return read(connection);
    connection->handshake_timer.expires_after(kHandshakeTimeout);
    connection->handshake_timer.async_wait([connection](error_code error) {
      if (!error && SSL_is_init_finished(connection->tls->native_handle()) == 0) std::ignore = connection->socket.close(error);
    });
    connection->tls.emplace(connection->socket, *tls_)
        .async_handshake(asio::ssl::stream_base::server, [this, connection](error_code error) {
          connection->handshake_timer.cancel();
          if (!error) return read(connection);
          // A health check connects and leaves.
          if (error != asio::ssl::error::stream_truncated) {
            warn("syslog.rejected", fmt::format("the TLS handshake with {} failed: {}", connection->sender, error.message()));
          }
          release(*connection);
        });
  }

  void read(const std::shared_ptr<Connection>& connection) {
    auto on_read = [this, connection](error_code error, std::size_t size) {
      const std::string_view bytes(connection->buffer.data(), size);
      if (std::exchange(connection->first_read, false) && bytes.starts_with(kTlsHello)) {
        warn("syslog.rejected", connection->sender + " uses TLS, but tls.cert_file is not set");
        return release(*connection);
      }
      connection->recent_bytes += size;
      connection->framer.feed(bytes, messages_);
      if (error) connection->framer.finish(error == asio::error::eof && !cut_off_, messages_);
      inbox_.put(messages_, connection->sender);
      if (error) return release(*connection);
      read(connection);
    };
    if (connection->tls) return connection->tls->async_read_some(asio::buffer(connection->buffer), std::move(on_read));
    connection->socket.async_read_some(asio::buffer(connection->buffer), std::move(on_read));
  }

  void release(Connection& connection) {
    connections_.erase(&connection);
    if (finishing_ && connections_.empty()) timer_.cancel();
    accept();
  }

  void tick() {
    if (finishing_) return;
    accept();
    if (udp_.is_open()) count_drops();
    std::erase_if(warnings_, [this](const auto& warning) {
      const bool expired = Clock::now() > warning.second;
      if (expired) context_.clear_condition(warning.first);
      return expired;
    });
    timer_.expires_after(kTick);
    timer_.async_wait([this](error_code) { tick(); });
  }

  void count_drops() {
    std::array<std::uint32_t, SK_MEMINFO_VARS> info{};
    socklen_t size = sizeof info;
    if (::getsockopt(udp_.native_handle(), SOL_SOCKET, SO_MEMINFO, info.data(), &size) != 0 || info[SK_MEMINFO_DROPS] == drops_) return;
    const std::uint32_t count = info[SK_MEMINFO_DROPS] - std::exchange(drops_, info[SK_MEMINFO_DROPS]);
    dropped_.add(count);
    gaps_.add(fmt::format("the kernel dropped {} UDP messages", count));
    context_.wake();
  }

  void warn(const std::string& code, const std::string& text) {
    context_.set_condition({.code = code, .text = text});
    warnings_[code] = Clock::now() + kWarningLifetime;
  }

  const Settings& settings_;
  const Context& context_;
  Inbox& inbox_;
  GapReport& gaps_;
  const Counter dropped_ = context_.counter("datagrams_dropped", "UDP messages that the kernel dropped.");
  std::optional<asio::ssl::context> tls_;
  asio::io_context io_{1};
  asio::steady_timer timer_{io_};
  tcp::acceptor acceptor_{io_};
  tcp::endpoint tcp_peer_;
  std::set<Connection*> connections_;
  bool finishing_ = false;
  bool cut_off_ = false;  // the grace period for disconnecting is over
  bool accepting_ = false;
  udp::socket udp_{io_};
  udp::endpoint udp_peer_;
  std::array<char, 65'536> datagram_{};
  std::uint32_t drops_ = 0;
  std::vector<Message> messages_;
  std::map<std::string, Clock::time_point> warnings_;  // condition code -> expiry
  std::thread thread_;
};

Listener::Listener(const Settings& settings, const Context& context, Inbox& inbox, GapReport& gaps)
    : impl_(std::make_unique<Impl>(settings, context, inbox, gaps)) {}

void Listener::finish() {
  impl_->finish();
}

Listener::~Listener() = default;

}  // namespace sluice::syslog_source
