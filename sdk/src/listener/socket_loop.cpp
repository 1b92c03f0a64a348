// SPDX-License-Identifier: Apache-2.0
#include "socket_loop.hpp"

#include <fmt/format.h>
#include <linux/sock_diag.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <thread>
#include <tuple>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

namespace sluice::listeners {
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
constexpr std::size_t kUnsentBytesMax = std::size_t{1} << 20;
constexpr std::size_t kUnfinishedBytesMax = std::size_t{128} << 20;  // of all connections
constexpr std::size_t kSmallFrameBytes = std::size_t{64} << 10;
constexpr std::chrono::seconds kSilenceLimit(10);
constexpr unsigned kTicksPerKeepalive = 5;
constexpr int kKeepaliveIdleSeconds = 120;
constexpr std::string_view kTlsHello = "\x16\x03";

std::string sender_text(const asio::ip::address& address) {
  if (address.is_v4() || !address.to_v6().is_v4_mapped()) return address.to_string();
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
}

struct Connection {
  Connection(std::uint64_t number, tcp::socket accepted, std::string from)
      : id(number), socket(std::move(accepted)), sender(std::move(from)) {}

  [[nodiscard]] bool has_backlog() const {
    error_code ignored;
    return session && (recent_bytes > kBacklogBytes || socket.available(ignored) > 0);
  }

  // Whether the sender will repeat whatever is not read, as far as its frames so far show.
  [[nodiscard]] bool repeats() const { return uses_acknowledgements && !sent_only_copies; }

  std::uint64_t id;
  tcp::socket socket;
  std::optional<asio::ssl::stream<tcp::socket&>> tls;
  asio::steady_timer handshake_timer{socket.get_executor()};
  std::string sender;
  std::unique_ptr<Session> session;  // null once reading has ended
  bool first_read = true;
  bool holds_input = false;  // it waits for space in the inbox, or for memory
  bool uses_acknowledgements = false;
  bool sent_only_copies = false;
  bool silence_shown = false;
  std::size_t unfinished_bytes = 0;
  std::size_t acknowledgements_due = 0;
  std::size_t recent_bytes = 0;
  Clock::time_point last_input = Clock::now();
  std::string writing;
  std::string unsent;  // follows `writing`
  std::array<char, 16'384> buffer{};
};

using ConnectionPtr = std::shared_ptr<Connection>;

}  // namespace

class SocketLoop::Impl {
 public:
  Impl(const Settings& settings, const Profile& profile, const Context& context, Inbox& inbox, GapReport& gaps)
      : settings_(settings), profile_(profile), context_(context), inbox_(inbox), gaps_(gaps) {
    if (profile.has_udp) dropped_ = context.counter("datagrams_dropped", "UDP messages that the kernel dropped.");
    if (!settings.tls.cert_file.empty()) {
      settings.tls.apply(tls_.emplace(asio::ssl::context::tls_server).native_handle(), profile.prefix + ".tls");
      // Many senders never read. With an unread session ticket, their close would reset the connection and discard their last messages.
      SSL_CTX_set_num_tickets(tls_->native_handle(), 0);
    }
    try {
      listen(asio::ip::make_address(settings.address));
    } catch (const boost::system::system_error& error) {
      throw ConnectorError(profile.prefix + ".listen",
                           fmt::format("cannot listen on {} port {}: {}", settings.address, settings.port, error.code().message()),
                           {.hint = "The port must be free (see `ss -ltunp`), and ports below 1024 need CAP_NET_BIND_SERVICE."});
    }
    tick();
    thread_ = std::thread([this] {
      const auto work = asio::make_work_guard(io_);
      io_.run();
    });
  }

  ~Impl() {
    io_.stop();
    thread_.join();
    // Sends the last acknowledgements, so that their frames are not repeated.
    closing_ = true;
    io_.restart();
    io_.poll();
  }

  void resume() {
    asio::post(io_, [this] { run_deferred(); });
  }

  void acknowledge(std::vector<Acknowledgement> acknowledgements) {
    asio::post(io_, [this, all = std::move(acknowledgements)] {
      for (const Acknowledgement& one : all) {
        const auto found = connections_.find(one.connection);
        if (found == connections_.end()) continue;
        --found->second->acknowledgements_due;
        send(found->second, one.bytes);
      }
    });
  }

  void finish() {
    asio::post(io_, [this] {
      if (std::exchange(finishing_, true)) return;
      if (acceptor_.is_open()) finish_accepting();
      for (auto next = connections_.begin(); next != connections_.end();) {
        const ConnectionPtr connection = next++->second;
        if (connection->repeats()) end_reading(*connection);
      }
      shut_down_connections(tcp::socket::shutdown_send);
      await_disconnects(Clock::now() + kBacklogGrace);
      run_deferred();
    });
  }

 private:
  // A stop reads despite a full inbox until it finds input to keep, because only a frame shows whether its sender uses acknowledgements.
  [[nodiscard]] bool may_consume() { return !closing_ && (inbox_.has_space() || (finishing_ && !stop_kept_input_)); }

  void run_deferred() {
    while (!deferred_.empty() && may_consume()) {
      const std::function<void()> action = std::move(deferred_.front());
      deferred_.pop_front();
      action();
    }
  }

  // Runs the action now if the inbox has space, and otherwise when it is its turn.
  template <typename Action>
  void when_inbox_has_space(Action action) {
    if (deferred_.empty() && may_consume()) return action();
    deferred_.emplace_back(std::move(action));
  }

  // After backpressure, a sender's kernel holds megabytes that the sender counts as delivered. Closing would discard them.
  void await_disconnects(Clock::time_point limit) {
    for (const auto& [id, connection] : connections_) connection->recent_bytes = 0;
    timer_.expires_after(sessions_ == 0 ? std::chrono::milliseconds(0) : kDisconnectGrace);
    timer_.async_wait([this, limit](error_code) {
      const auto busy = std::ranges::find_if(connections_, [](const auto& entry) { return entry.second->has_backlog(); });
      if (busy != connections_.end()) {
        if (Clock::now() < limit) return await_disconnects(limit);
        gaps_.add(busy->second->sender + " was still sending when the source stopped, so its messages in transit are lost");
      }
      cut_off_ = true;
      if (udp_.is_open()) finish_udp();
      shut_down_connections(tcp::socket::shutdown_receive);  // reads return the buffered bytes, and then the end
      end_inbox_if_complete();
    });
  }

  void end_inbox_if_complete() {
    if (cut_off_ && sessions_ == 0 && !udp_.is_open()) inbox_.end();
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
    std::ignore = udp_.close(error);
    end_inbox_if_complete();
  }

  void put_datagram(std::size_t size) {
    profile_.new_session()->datagram({datagram_.data(), size}, frames_);
    const std::string sender = sender_text(udp_peer_.address());
    for (Frame& frame : frames_) frame.sender = sender;
    fill_inbox();
  }

  void put_frames(Connection& connection) {
    std::size_t acknowledged = 0;
    for (Frame& frame : frames_) {
      frame.connection = connection.id;
      frame.sender = connection.sender;
      if (!is_only_copy(frame)) ++acknowledged;
    }
    connection.uses_acknowledgements = connection.uses_acknowledgements || acknowledged > 0;
    connection.sent_only_copies = connection.sent_only_copies || acknowledged < frames_.size();
    if (finishing_ && connection.repeats()) return frames_.clear();
    connection.acknowledgements_due += acknowledged;
    fill_inbox();
  }

  void fill_inbox() {
    stop_kept_input_ = stop_kept_input_ || (finishing_ && !frames_.empty());
    inbox_.put(frames_);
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
    for (const auto& [id, connection] : connections_) {
      if (!connection->session) continue;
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
      when_inbox_has_space([this, error, size] {
        if (!error) put_datagram(size);
        cut_off_ ? read_queued_datagrams() : receive_datagram();
      });
    });
  }

  void accept() {
    if (accepting_ || closing_ || !acceptor_.is_open()) return;
    if (connections_.size() >= settings_.max_connections) return warn("connections", "max_connections is reached, so new senders wait");
    accepting_ = true;
    acceptor_.async_accept(tcp_peer_, [this](error_code error, tcp::socket socket) {
      accepting_ = false;
      if (error && finishing_) return;
      if (error) return warn("connections", "cannot accept a connection: " + error.message());  // the next tick retries
      serve(std::move(socket), tcp_peer_);
      accept();
    });
  }

  void serve(tcp::socket socket, const tcp::endpoint& peer) {
    error_code ignored;
    std::ignore = socket.set_option(tcp::socket::keep_alive(true), ignored);
    std::ignore = socket.set_option(tcp::no_delay(true), ignored);
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kKeepaliveIdleSeconds, sizeof kKeepaliveIdleSeconds);
    if (cut_off_) std::ignore = socket.shutdown(tcp::socket::shutdown_receive, ignored);
    const auto connection = std::make_shared<Connection>(++last_id_, std::move(socket), sender_text(peer.address()));
    if (!call_session(*connection, [&] { connection->session = profile_.new_session(); })) return;
    connections_.emplace(connection->id, connection);
    ++sessions_;
    if (!tls_) return start(connection);
    connection->handshake_timer.expires_after(kHandshakeTimeout);
    connection->handshake_timer.async_wait([connection](error_code error) {
      if (!error && SSL_is_init_finished(connection->tls->native_handle()) == 0) std::ignore = connection->socket.close(error);
    });
    connection->tls.emplace(connection->socket, *tls_)
        .async_handshake(asio::ssl::stream_base::server, [this, connection](error_code error) {
          connection->handshake_timer.cancel();
          if (!error) return start(connection);
          // A health check connects and leaves.
          if (error != asio::ssl::error::stream_truncated) {
            warn("rejected", fmt::format("the TLS handshake with {} failed: {}", connection->sender, error.message()));
          }
          end_reading(*connection);
        });
  }

  void start(const ConnectionPtr& connection) {
    send_response(connection);
    read(connection);
  }

  void read(const ConnectionPtr& connection) {
    auto on_read = [this, connection](error_code error, std::size_t size) {
      connection->recent_bytes += size;
      connection->holds_input = true;
      when_inbox_has_space([this, connection, error, size, clean = error == asio::error::eof && !cut_off_] {
        connection->holds_input = false;
        if (!connection->session) return;
        const bool is_valid = consume(*connection, {connection->buffer.data(), size});
        if (is_valid && error) connection->session->finish(clean, frames_);
        put_frames(*connection);
        send_response(connection);
        if (!is_valid || error || (finishing_ && connection->repeats())) return end_reading(*connection);
        set_unfinished(*connection, connection->session->unfinished_bytes());
        read_or_wait(connection);
      });
    };
    if (connection->tls) return connection->tls->async_read_some(asio::buffer(connection->buffer), std::move(on_read));
    connection->socket.async_read_some(asio::buffer(connection->buffer), std::move(on_read));
  }

  [[nodiscard]] bool lacks_memory() const { return unfinished_bytes_ > kUnfinishedBytesMax; }

  // When unfinished frames fill their memory, the large ones are completed one at a time.
  void read_or_wait(const ConnectionPtr& connection) {
    if (connection->unfinished_bytes <= kSmallFrameBytes || !lacks_memory()) return read(connection);
    if (completing_ == 0) completing_ = connection->id;
    if (completing_ == connection->id) return read(connection);
    connection->holds_input = true;
    awaiting_memory_.push_back(connection);
  }

  void set_unfinished(Connection& connection, std::size_t bytes) {
    const std::size_t before = std::exchange(connection.unfinished_bytes, bytes);
    unfinished_bytes_ = unfinished_bytes_ - before + bytes;
    if (bytes >= before) return;
    if (completing_ == connection.id) completing_ = 0;
    for (const ConnectionPtr& waiting : std::exchange(awaiting_memory_, {})) {
      waiting->holds_input = false;
      waiting->last_input = Clock::now();
      if (waiting->session) read_or_wait(waiting);
    }
  }

  // Returns false if the connection must be closed.
  bool consume(Connection& connection, std::string_view bytes) {
    connection.last_input = Clock::now();
    if (std::exchange(connection.first_read, false) && bytes.starts_with(kTlsHello)) {
      warn("rejected", connection.sender + " uses TLS, but tls.cert_file is not set");
      return false;
    }
    return call_session(connection, [&] {
      connection.session->feed(bytes, frames_);
      const bool has_inflated = connection.session->unfinished_bytes() > connection.unfinished_bytes + kSmallFrameBytes;
      if (has_inflated && lacks_memory() && completing_ != connection.id) throw ProtocolError("no memory is left for its unfinished frame");
    });
  }

  // Returns false if the connection must be closed. No exception of one session may end the loop's thread.
  template <typename Call>
  bool call_session(const Connection& connection, Call call) {
    try {
      call();
    } catch (const std::exception& error) {
      warn("rejected", fmt::format("closed the connection of {}: {}", connection.sender, error.what()));
      return false;
    }
    return true;
  }

  void send_response(const ConnectionPtr& connection) {
    if (const std::string response = connection->session->take_response(); !response.empty()) send(connection, response);
  }

  void send(const ConnectionPtr& connection, std::string_view bytes) {
    connection->unsent += bytes;
    if (connection->writing.empty()) return write(connection);
    if (connection->unsent.size() <= kUnsentBytesMax) return;
    warn("rejected", fmt::format("closed the connection of {}: it does not read its acknowledgements", connection->sender));
    error_code ignored;
    std::ignore = connection->socket.close(ignored);
    connection->unsent.clear();
  }

  // A failed write needs no handling, because the next read fails too.
  void write(const ConnectionPtr& connection) {
    connection->writing = std::exchange(connection->unsent, {});
    if (connection->writing.empty()) return release_if_complete(*connection);
    auto on_write = [this, connection](error_code, std::size_t) { write(connection); };
    if (connection->tls) return asio::async_write(*connection->tls, asio::buffer(connection->writing), std::move(on_write));
    asio::async_write(connection->socket, asio::buffer(connection->writing), std::move(on_write));
  }

  void end_reading(Connection& connection) {
    if (!connection.session) return;
    connection.session.reset();
    set_unfinished(connection, 0);
    if (--sessions_ == 0 && finishing_) timer_.cancel();
    release_if_complete(connection);
    end_inbox_if_complete();
  }

  void release_if_complete(Connection& connection) {
    if (connection.session || connection.acknowledgements_due > 0 || !connection.writing.empty()) return;
    error_code ignored;
    std::ignore = connection.socket.close(ignored);
    connections_.erase(connection.id);
    accept();
  }

  void notice_silence(Connection& connection) {
    const Clock::duration silence = Clock::now() - connection.last_input;
    const bool is_long = silence > kSilenceLimit;
    if (is_long && connection.first_read && !profile_.silence_hint.empty() && !std::exchange(connection.silence_shown, true)) {
      show(
          {profile_.prefix + ".silent", "", Severity::kInfo, connection.sender + " has connected but sent nothing", profile_.silence_hint});
    }
    const bool is_valid = call_session(connection, [&] {
      if (is_long && completing_ == connection.id && !awaiting_memory_.empty())
        throw ProtocolError("it has stalled within a large frame, and other senders need the memory");
      connection.session->idle(silence, frames_);
    });
    put_frames(connection);
    if (!is_valid) end_reading(connection);
  }

  void tick_connections() {
    const bool is_keepalive_due = ++ticks_ % kTicksPerKeepalive == 0 && !profile_.keepalive.empty();
    for (auto next = connections_.begin(); next != connections_.end();) {
      const ConnectionPtr connection = next++->second;
      if (connection->session && !connection->holds_input) notice_silence(*connection);
      if (is_keepalive_due && (connection->holds_input || connection->acknowledgements_due > 0)) send(connection, profile_.keepalive);
    }
  }

  void tick() {
    if (finishing_) return;
    accept();
    tick_connections();
    // An overflow is reported once, when reading resumes.
    if (udp_.is_open() && !std::exchange(counting_drops_, true)) when_inbox_has_space([this] { count_drops(); });
    std::erase_if(warnings_, [this](const auto& warning) {
      const bool expired = Clock::now() > warning.second;
      if (expired) context_.clear_condition(warning.first);
      return expired;
    });
    timer_.expires_after(kTick);
    timer_.async_wait([this](error_code) { tick(); });
  }

  void count_drops() {
    counting_drops_ = false;
    std::array<std::uint32_t, SK_MEMINFO_VARS> info{};
    socklen_t size = sizeof info;
    if (::getsockopt(udp_.native_handle(), SOL_SOCKET, SO_MEMINFO, info.data(), &size) != 0 || info[SK_MEMINFO_DROPS] == drops_) return;
    const std::uint32_t count = info[SK_MEMINFO_DROPS] - std::exchange(drops_, info[SK_MEMINFO_DROPS]);
    dropped_->add(count);
    gaps_.add(fmt::format("the kernel dropped {} UDP messages", count));
    context_.wake();
  }

  void warn(std::string_view kind, const std::string& text) { show({.code = fmt::format("{}.{}", profile_.prefix, kind), .text = text}); }

  void show(const Condition& condition) {
    if (condition.severity != Severity::kInfo && !warnings_.contains(condition.code)) context_.log(LogLevel::kWarn, condition.text);
    context_.set_condition(condition);
    warnings_[condition.code] = Clock::now() + kWarningLifetime;
  }

  const Settings& settings_;
  const Profile& profile_;
  const Context& context_;
  Inbox& inbox_;
  GapReport& gaps_;
  std::optional<Counter> dropped_;
  std::optional<asio::ssl::context> tls_;
  asio::io_context io_{1};
  asio::steady_timer timer_{io_};
  tcp::acceptor acceptor_{io_};
  tcp::endpoint tcp_peer_;
  std::map<std::uint64_t, ConnectionPtr> connections_;
  std::uint64_t last_id_ = 0;
  std::size_t sessions_ = 0;  // the connections that are still read
  std::deque<std::function<void()>> deferred_;
  std::size_t unfinished_bytes_ = 0;
  std::uint64_t completing_ = 0;  // the connection that may read although memory is lacking, or 0
  std::vector<ConnectionPtr> awaiting_memory_;
  unsigned ticks_ = 0;
  bool closing_ = false;
  bool finishing_ = false;
  bool stop_kept_input_ = false;
  bool cut_off_ = false;  // the grace period for disconnecting is over
  bool accepting_ = false;
  udp::socket udp_{io_};
  udp::endpoint udp_peer_;
  std::array<char, 65'536> datagram_{};
  std::uint32_t drops_ = 0;
  bool counting_drops_ = false;
  Frames frames_;
  std::map<std::string, Clock::time_point> warnings_;  // condition code -> expiry
  std::thread thread_;
};

SocketLoop::SocketLoop(const Settings& settings, const Profile& profile, const Context& context, Inbox& inbox, GapReport& gaps)
    : impl_(std::make_unique<Impl>(settings, profile, context, inbox, gaps)) {}

SocketLoop::~SocketLoop() = default;

void SocketLoop::resume() {
  impl_->resume();
}

void SocketLoop::acknowledge(std::vector<Acknowledgement> acknowledgements) {
  impl_->acknowledge(std::move(acknowledgements));
}

void SocketLoop::finish() {
  impl_->finish();
}

}  // namespace sluice::listeners
