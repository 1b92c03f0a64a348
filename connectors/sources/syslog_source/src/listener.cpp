// SPDX-License-Identifier: Apache-2.0
#include "listener.hpp"

#include <fmt/format.h>
#include <linux/sock_diag.h>

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <thread>
#include <tuple>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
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

  tcp::socket socket;
  std::optional<asio::ssl::stream<tcp::socket&>> tls;
  asio::steady_timer handshake_timer{socket.get_executor()};
  std::string sender;
  Framer framer;
  bool first_read = true;
  std::array<char, 16'384> buffer{};
};

}  // namespace

class Listener::Impl {
 public:
  Impl(const Settings& settings, const Context& context, Inbox& inbox) : settings_(settings), context_(context), inbox_(inbox) {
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
    thread_ = std::thread([this] { io_.run(); });
  }

  ~Impl() {
    io_.stop();
    inbox_.unblock();
    thread_.join();
  }

 private:
  void listen(const asio::ip::address& address) {
    if (settings_.protocol != Protocol::kUdp) acceptor_ = tcp::acceptor(io_, tcp::endpoint(address, settings_.port));
    if (settings_.protocol == Protocol::kTcp) return;
    udp_ = udp::socket(io_, udp::endpoint(address, settings_.port));
    udp_.set_option(udp::socket::receive_buffer_size(static_cast<int>(settings_.queue_bytes.bytes)));
    receive_datagram();
  }

  void receive_datagram() {
    udp_.async_receive_from(asio::buffer(datagram_), udp_peer_, [this](error_code error, std::size_t size) {
      if (!error) {
        Framer(settings_.max_message_bytes.bytes).datagram({datagram_.data(), size}, messages_);
        inbox_.put(messages_, sender_text(udp_peer_.address()));
      }
      receive_datagram();
    });
  }

  void accept() {
    if (accepting_ || !acceptor_.is_open()) return;
    if (connections_ >= settings_.max_connections) return warn("syslog.connections", "max_connections is reached, so new senders wait");
    accepting_ = true;
    acceptor_.async_accept(tcp_peer_, [this](error_code error, tcp::socket socket) {
      accepting_ = false;
      if (error) return warn("syslog.connections", "cannot accept a connection: " + error.message());  // the next tick retries
      std::ignore = socket.set_option(tcp::socket::keep_alive(true), error);
      ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kKeepaliveIdleSeconds, sizeof kKeepaliveIdleSeconds);
      ++connections_;
      serve(std::make_shared<Connection>(std::move(socket), sender_text(tcp_peer_.address()), settings_.max_message_bytes.bytes));
      accept();
    });
  }

  void serve(const std::shared_ptr<Connection>& connection) {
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
          release_connection();
        });
  }

  void read(const std::shared_ptr<Connection>& connection) {
    auto on_read = [this, connection](error_code error, std::size_t size) {
      const std::string_view bytes(connection->buffer.data(), size);
      if (std::exchange(connection->first_read, false) && bytes.starts_with(kTlsHello)) {
        warn("syslog.rejected", connection->sender + " uses TLS, but tls.cert_file is not set");
        return release_connection();
      }
      connection->framer.feed(bytes, messages_);
      if (error) connection->framer.finish(error == asio::error::eof, messages_);
      inbox_.put(messages_, connection->sender);
      if (error) return release_connection();
      read(connection);
    };
    if (connection->tls) return connection->tls->async_read_some(asio::buffer(connection->buffer), std::move(on_read));
    connection->socket.async_read_some(asio::buffer(connection->buffer), std::move(on_read));
  }

  void release_connection() {
    --connections_;
    accept();
  }

  void tick() {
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
    dropped_.add(info[SK_MEMINFO_DROPS] - drops_);
    drops_ = info[SK_MEMINFO_DROPS];
    warn("syslog.dropped",
         fmt::format("the kernel has dropped {} UDP messages; use TCP, or raise net.core.rmem_max and queue_bytes", drops_));
  }

  void warn(const std::string& code, const std::string& text) {
    context_.set_condition({.code = code, .text = text});
    warnings_[code] = Clock::now() + kWarningLifetime;
  }

  const Settings& settings_;
  const Context& context_;
  Inbox& inbox_;
  const Counter dropped_ = context_.counter("datagrams_dropped", "UDP messages that the kernel dropped.");
  std::optional<asio::ssl::context> tls_;
  asio::io_context io_{1};
  asio::steady_timer timer_{io_};
  tcp::acceptor acceptor_{io_};
  tcp::endpoint tcp_peer_;
  std::uint32_t connections_ = 0;
  bool accepting_ = false;
  udp::socket udp_{io_};
  udp::endpoint udp_peer_;
  std::array<char, 65'536> datagram_{};
  std::uint32_t drops_ = 0;
  std::vector<Message> messages_;
  std::map<std::string, Clock::time_point> warnings_;  // condition code -> expiry
  std::thread thread_;
};

Listener::Listener(const Settings& settings, const Context& context, Inbox& inbox)
    : impl_(std::make_unique<Impl>(settings, context, inbox)) {}

Listener::~Listener() = default;

}  // namespace sluice::syslog_source
