// SPDX-License-Identifier: Apache-2.0
#include "core/bus/bus.hpp"

#include <pthread.h>

#include <deque>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "core/bus/address.hpp"
#include "core/bus/connection.hpp"
#include "core/bus/endpoint_cache.hpp"
#include "core/bus/warning_limiter.hpp"

namespace sluice::bus {

// Keeps one connection to each peer. The member with the lower index dials.
class Bus::Impl final : public Connection::Owner {
 public:
  explicit Impl(LocalNode local) : local_(std::move(local)), limiter_(local_.options.warning_interval) {}

  Result<void> open() {
    for (const Member& member : options().members) {
      SLUICE_TRY(auto address, parse_address(member.address));
      peers_.emplace_back(io_, options(), std::move(address));
    }
    const std::string& text = options().listen.empty() ? options().members[options().self].address : options().listen;
    SLUICE_TRY(const Address address, parse_address(text));
    if (const ErrorCode error = listen(address)) {
      return fail(Errc::kListenFailed, fmt::format("cannot listen on cluster address {}: {}", text, error.message()));
    }
    return {};
  }

  void start() {
    SLUICE_ASSERT(!thread_.joinable());
    thread_ = std::thread([this] {
      pthread_setname_np(pthread_self(), "sluice-bus");
      for (Peer& peer : peers_) peer.down_since = Time::now();
      tick();
      io_.run();
    });
  }

  void stop() {
    io_.stop();
    if (thread_.joinable()) thread_.join();
    ErrorCode ignored;
    std::ignore = acceptor_.close(ignored);
    for (const auto& connection : std::exchange(unauthenticated_, {})) connection->shut_down();
    for (Peer& peer : peers_) {
      if (const auto connection = std::exchange(peer.connection, nullptr)) connection->shut_down();
      peer.link.set_down();
    }
  }

  bool send(PeerIndex index, Lane lane, OutboundFrame frame) {
    if (index >= peers_.size()) return false;
    Peer& peer = peers_[index];
    const Link::Push pushed = peer.link.push(lane, std::move(frame));
    if (pushed == Link::Push::kWakeWriter) {
      boost::asio::post(io_, [&peer] {
        if (const auto connection = peer.connection) connection->flush();
      });
    }
    return pushed != Link::Push::kDropped;
  }

  void disconnect(PeerIndex index, Error reason) {
    boost::asio::post(io_, [this, index, reason = std::move(reason)] {
      if (!is_up(index)) return;
      const auto connection = peers_[index].connection;
      connection->close(reason);
    });
  }

  [[nodiscard]] bool is_up(PeerIndex index) const { return index < peers_.size() && peers_[index].link.stats().up; }
  [[nodiscard]] std::uint16_t port() const { return bound_.port(); }
  [[nodiscard]] std::vector<PeerStats> stats() const {
    std::vector<PeerStats> all;
    all.reserve(peers_.size());
    for (const Peer& peer : peers_) all.push_back(peer.link.stats());
    return all;
  }

 private:
  struct Peer {
    Peer(boost::asio::io_context& io, const Options& options, Address address)
        : link(options), endpoints(io, std::move(address), options.secret.empty()) {}

    Link link;
    EndpointCache endpoints;
    std::shared_ptr<Connection> connection;  // established, or being dialed
    Time::time_point down_since;
    std::string last_failure = "it has not connected to this node";
  };

  [[nodiscard]] const Options& options() const { return local_.options; }

  // Binds the first address of the host that exists on this machine.
  ErrorCode listen(const Address& address) {
    ErrorCode error;
    for (const auto& result :
         Tcp::resolver(io_).resolve(address.host, std::to_string(address.port), Tcp::resolver::numeric_service, error)) {
      const Tcp::endpoint endpoint = result.endpoint();
      Tcp::acceptor acceptor(io_);
      const bool permitted = !options().secret.empty() || endpoint.address().is_loopback();
      error = permitted ? open_socket(acceptor, endpoint.protocol()) : ErrorCode(boost::asio::error::access_denied);
      if (!error && !acceptor.bind(endpoint, error) && !acceptor.listen(Tcp::acceptor::max_listen_connections, error)) {
        acceptor_ = std::move(acceptor);
        bound_ = acceptor_.local_endpoint(error);
      }
      if (!error || error == boost::asio::error::address_in_use) break;
    }
    return error;
  }

  // After a failure, such as running out of descriptors, accepting pauses until the next tick.
  void await_connection() {
    if (std::exchange(accepting_, true)) return;
    acceptor_.async_wait(Tcp::acceptor::wait_read, [this](ErrorCode error) {
      accepting_ = false;
      if (!error) error = accept();
      if (!error || error == boost::asio::error::would_block || error == boost::asio::error::connection_aborted) {
        await_connection();
      } else {
        warn(Error(Errc::kListenFailed, "cannot accept a cluster connection: " + error.message()), "");
      }
    });
  }

  ErrorCode accept() {
    Tcp::endpoint remote;
    auto size = narrow<socklen_t>(remote.capacity());
    const int descriptor = ::accept4(acceptor_.native_handle(), remote.data(), &size, SOCK_CLOEXEC);
    if (descriptor < 0) return {errno, boost::system::system_category()};
    Tcp::socket socket(io_);
    if (ErrorCode error; socket.assign(bound_.protocol(), descriptor, error)) {
      ::close(descriptor);
      return error;
    }
    // Evicting the oldest keeps idle connections from locking members out.
    if (unauthenticated_.size() >= options().unauthenticated_max) {
      const auto oldest = unauthenticated_.front();
      oldest->close(Error(Errc::kHandshakeFailed, fmt::format("more than {} connections are waiting to authenticate; closed the oldest",
                                                              options().unauthenticated_max)));
    }
    const auto connection = std::make_shared<Connection>(*this, local_, std::move(socket), remote, std::nullopt);
    unauthenticated_.push_back(connection);
    connection->start();
    return {};
  }

  void dial(PeerIndex index) {
    Peer& peer = peers_[index];
    const auto endpoint = peer.endpoints.next();
    if (!endpoint) {
      peer.last_failure = endpoint.error().message();
      return;
    }
    const auto connection = std::make_shared<Connection>(*this, local_, Tcp::socket(io_), *endpoint, index);
    peer.connection = connection;
    connection->dial();
  }

  void tick() {
    await_connection();
    for (const auto& connection : std::vector(unauthenticated_)) connection->tick();
    for (std::size_t index = 0; index < peers_.size(); ++index) {
      if (index != options().self) tick_peer(narrow<PeerIndex>(index));
    }
    timer_.expires_after(options().reconnect_interval);
    timer_.async_wait([this](ErrorCode error) {
      if (!error) tick();
    });
  }

  void tick_peer(PeerIndex index) {
    const Peer& peer = peers_[index];
    if (const auto connection = peer.connection) connection->tick();
    if (!peer.connection && index > options().self) dial(index);
    if (is_up(index) || Time::now() - peer.down_since < options().silence_timeout) return;
    const Member& member = options().members[index];
    warn(Error(Errc::kUnreachable, fmt::format("no connection to node {} at {}: {}", member.name, member.address, peer.last_failure)),
         member.name);
  }

  Link& on_established(Connection& connection, PeerIndex index) override {
    Peer& peer = peers_[index];
    if (const auto old = peer.connection; old && old.get() != &connection) {
      old->close(Error(Errc::kLinkLost, "the peer opened a new connection; if this repeats, check for two nodes with the same name"));
    }
    peer.connection = connection.shared_from_this();
    std::erase(unauthenticated_, peer.connection);
    peer.link.set_up();
    if (local_.callbacks.on_link) local_.callbacks.on_link(index, true);
    return peer.link;
  }

  void on_closed(Connection& connection, const Error& reason) override {
    std::erase(unauthenticated_, connection.shared_from_this());
    const std::string ip = connection.remote().address().to_string();
    const auto index = connection.peer();
    if (!index) {
      // A TCP health check connects and disconnects, which is not worth a warning.
      if (!reason.is(Errc::kLinkLost)) warn(Error(reason).with("remote", ip), ip);
      return;
    }
    Peer& peer = peers_[*index];
    peer.last_failure = reason.message();
    // tick_peer() reports failed connection attempts once they persist.
    const std::string& name = options().members[*index].name;
    if (!reason.is(Errc::kUnreachable)) warn(Error(reason).with("peer", name).with("remote", ip), name);
    if (peer.connection.get() != &connection) return;
    peer.connection.reset();
    if (!is_up(*index)) return;
    peer.link.set_down();
    peer.down_since = Time::now();
    if (local_.callbacks.on_link) local_.callbacks.on_link(*index, false);
  }

  void warn(const Error& warning, std::string_view origin) {
    if (local_.callbacks.on_warning && limiter_.allow(warning.code(), origin, Time::now())) local_.callbacks.on_warning(warning);
  }

  const LocalNode local_;
  WarningLimiter limiter_;
  boost::asio::io_context io_{1};
  Tcp::acceptor acceptor_{io_};
  boost::asio::steady_timer timer_{io_};
  Tcp::endpoint bound_;
  bool accepting_ = false;
  std::deque<Peer> peers_;                                    // indexed by PeerIndex; this node's own link is never up
  std::vector<std::shared_ptr<Connection>> unauthenticated_;  // oldest first
  std::thread thread_;
};

Result<std::unique_ptr<Bus>> Bus::open(Options options, Callbacks callbacks) {
  SLUICE_CHECK(validate(options));
  SLUICE_TRY(auto credentials, Credentials::derive(options));
  auto impl = std::make_unique<Impl>(LocalNode{std::move(options), std::move(callbacks), std::move(credentials)});
  SLUICE_CHECK(impl->open());
  return std::unique_ptr<Bus>(new Bus(std::move(impl)));
}

Bus::Bus(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Bus::~Bus() {
  stop();
}

void Bus::start() {
  impl_->start();
}

void Bus::stop() {
  impl_->stop();
}

bool Bus::send(PeerIndex peer, Lane lane, std::uint8_t type, ByteVector head, SharedBytes body) {
  if (!body.owner) ByteWriter(head).put_bytes(std::exchange(body.bytes, {}));
  return impl_->send(peer, lane, {.type = type, .head = std::move(head), .body = std::move(body)});
}

void Bus::disconnect(PeerIndex peer, Error reason) {
  impl_->disconnect(peer, std::move(reason));
}

bool Bus::is_up(PeerIndex peer) const {
  return impl_->is_up(peer);
}

std::vector<PeerStats> Bus::stats() const {
  return impl_->stats();
}

std::uint16_t Bus::port() const {
  return impl_->port();
}

}  // namespace sluice::bus
