// SPDX-License-Identifier: Apache-2.0
#include "core/bus/connection.hpp"

#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

namespace sluice::bus {
namespace {

// A busy connection yields to the others after this much work.
constexpr std::size_t kReadBytesPerTurn = 512U << 10;
constexpr int kWritesPerTurn = 2;

constexpr std::size_t kSegmentsPerWrite = 64;
constexpr int kKeepalivesPerTimeout = 6;
// A new attempt notices a healed partition sooner than the kernel's SYN backoff does.
constexpr std::chrono::seconds kConnectTimeout{1};

}  // namespace

Connection::Connection(Owner& owner, const LocalNode& local, Tcp::socket socket, Tcp::endpoint remote, std::optional<PeerIndex> dialed)
    : owner_(owner),
      local_(local),
      socket_(std::move(socket)),
      remote_(std::move(remote)),
      dialed_(dialed),
      session_(local, dialed, [this](MutableBytes destination) { return read_socket(destination); }) {}

void Connection::dial() {
  if (const ErrorCode error = open_socket(socket_, remote_.protocol())) {
    close(Error(Errc::kUnreachable, error.message()));
    return;
  }
  socket_.async_connect(remote_, [this, self = shared_from_this()](ErrorCode error) {
    // TCP can connect a socket to itself if the target is a local, unused ephemeral port.
    if (!error && socket_.local_endpoint(error) == remote_) error = boost::asio::error::connection_refused;
    if (error) {
      close(Error(Errc::kUnreachable, error.message()));
    } else {
      start();
    }
  });
}

void Connection::start() {
  if (ErrorCode error; socket_.non_blocking(true, error) || socket_.set_option(Tcp::no_delay(true), error)) {
    close(Error(Errc::kLinkLost, error.message()));
    return;
  }
  // Best effort: keeps the backlog in the lanes, where control frames can overtake it, instead of in the kernel.
  const int unsent_max = kWriteBatchBytes;
  ::setsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max);
  connected_ = true;
  flush();
  await_readable();
}

void Connection::await_readable() {
  if (closed_) return;
  socket_.async_wait(Tcp::socket::wait_read, [this, self = shared_from_this()](ErrorCode error) {
    if (error) close(Error(Errc::kLinkLost, error.message()));
    read();
    await_readable();
  });
}

void Connection::read() {
  if (closed_) return;
  read_budget_ = kReadBytesPerTurn;
  if (const auto processed = process_input(); !processed) {
    write_socket();
    close(processed.error());
  }
  flush();
}

Result<void> Connection::process_input() {
  if (link_ == nullptr) {
    SLUICE_CHECK(session_.handshake());
    const auto member = session_.peer();
    if (!member || !session_.established()) return {};
    link_peer_ = *member;
    link_ = &owner_.on_established(*this, link_peer_);
  }
  while (true) {
    SLUICE_TRY(auto frame, session_.receive());
    if (!frame) return {};
    link_->count_inbound_frame();
    if (frame->kind == FrameKind::kData && local_.callbacks.on_frame)
      local_.callbacks.on_frame(link_peer_, frame->type, std::move(frame->body));
  }
}

Result<std::size_t> Connection::read_socket(MutableBytes destination) {
  if (read_budget_ == 0) return 0;
  ErrorCode error;
  const std::size_t count = socket_.read_some(boost::asio::buffer(destination.data(), destination.size()), error);
  if (error == boost::asio::error::would_block) return 0;
  if (error) return fail(Errc::kLinkLost, error == boost::asio::error::eof ? "the peer closed the connection" : error.message());
  // A short read has drained the socket, so another read in this turn would be a wasted system call.
  read_budget_ = count < destination.size() ? 0 : read_budget_ - std::min(read_budget_, count);
  read_at_ = Time::now();
  if (link_ != nullptr) link_->count_read(count);
  return count;
}

void Connection::flush() {
  if (closed_ || !connected_ || awaiting_writable_ || write_failed_) return;
  for (int turn = 0; turn < kWritesPerTurn; ++turn) {
    if (const auto filled = fill_output(); !filled) close(filled.error());
    if (closed_ || session_.output().empty()) return;
    if (!write_socket()) break;
  }
  awaiting_writable_ = true;
  socket_.async_wait(Tcp::socket::wait_write, [this, self = shared_from_this()](ErrorCode /*error*/) {
    awaiting_writable_ = false;
    flush();
  });
}

Result<void> Connection::fill_output() {
  SLUICE_CHECK(session_.encrypt());
  if (link_ == nullptr || !session_.output().empty()) return {};
  for (OutboundFrame& frame : link_->take_batch()) session_.send(std::move(frame));
  return session_.encrypt();
}

bool Connection::write_socket() {
  const auto& segments = session_.output().segments();
  if (segments.empty()) return false;
  std::array<boost::asio::const_buffer, kSegmentsPerWrite> buffers;
  const std::size_t used = std::min(segments.size(), buffers.size());
  for (std::size_t i = 0; i < used; ++i) buffers[i] = {segments[i].bytes.data(), segments[i].bytes.size()};
  ErrorCode error;
  const std::size_t count = socket_.write_some(std::span(buffers).first(used), error);
  if (error) {
    // The reader closes a broken connection, after it has delivered the frames that already arrived.
    write_failed_ = error != boost::asio::error::would_block;
    return false;
  }
  session_.output().consume(count);
  written_at_ = Time::now();
  if (link_ != nullptr) link_->count_write(count);
  return true;
}

void Connection::tick() {
  const Options& options = local_.options;
  const auto now = Time::now();
  if (!connected_) {
    if (now - created_at_ > kConnectTimeout) close(Error(Errc::kUnreachable, "the connection attempt timed out"));
    return;
  }
  if (link_ == nullptr) {
    if (now - created_at_ > options.handshake_timeout) {
      close(Error(Errc::kHandshakeFailed, fmt::format("the handshake timed out after {} ms", options.handshake_timeout.count())));
    }
    return;
  }
  // If this process was paused, the peer's bytes are waiting in the socket.
  if (now - read_at_ > options.silence_timeout) read();
  if (now - read_at_ > options.silence_timeout) {
    close(Error(Errc::kLinkLost, fmt::format("the peer sent nothing for {} ms", options.silence_timeout.count())));
  }
  if (closed_ || !session_.output().empty() || now - written_at_ < options.silence_timeout / kKeepalivesPerTimeout) return;
  if (link_->push(Lane::kControl, {.kind = FrameKind::kKeepalive}) == Link::Push::kWakeWriter) flush();
}

void Connection::close(const Error& reason) {
  if (std::exchange(closed_, true)) return;
  ErrorCode ignored;
  std::ignore = socket_.close(ignored);
  owner_.on_closed(*this, reason);
}

void Connection::shut_down() {
  constexpr int kFinalWritesMax = 64;
  for (int i = 0; link_ != nullptr && i < kFinalWritesMax; ++i) {
    if (!fill_output() || !write_socket()) break;
  }
  closed_ = true;
  ErrorCode ignored;
  std::ignore = socket_.close(ignored);
}

}  // namespace sluice::bus
