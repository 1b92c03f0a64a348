// SPDX-License-Identifier: Apache-2.0
// Loopback fixtures for the bus tests.
#pragma once

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <mutex>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "core/bus/bus.hpp"
#include "core/bus/session.hpp"

namespace sluice::bus::test {

inline constexpr std::chrono::milliseconds kDeadline{20000};
inline constexpr const char* kSecret = "first secret of this test";
inline constexpr const char* kOtherSecret = "second secret of this test";

inline ByteVector bytes_of(std::string_view text) {
  const Bytes bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

class Socket {
 public:
  // Reserves a port on which a bus can listen and restart.
  Socket() {
    const int on = 1;
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    port_ = ntohs(address.sin_port);
  }
  // Connects to `port`.
  explicit Socket(std::uint16_t port) : port_(port) {
    sockaddr_in address = loopback(port);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() { ::close(fd_); }

  [[nodiscard]] std::uint16_t port() const { return port_; }
  void write(Bytes bytes) const { EXPECT_EQ(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes)); }
  void end_writes() const { ::shutdown(fd_, SHUT_WR); }
  [[nodiscard]] bool await_readable() const {
    pollfd wanted{.fd = fd_, .events = POLLIN, .revents = 0};
    return ::poll(&wanted, 1, static_cast<int>(kDeadline.count())) == 1;
  }
  [[nodiscard]] Result<std::size_t> read(MutableBytes into) const {
    const ssize_t count = ::recv(fd_, into.data(), into.size(), MSG_DONTWAIT);
    if (count > 0) return static_cast<std::size_t>(count);
    if (count < 0 && errno == EAGAIN) return 0;
    return fail(Errc::kLinkLost, "closed");
  }
  [[nodiscard]] bool await_close() const {
    for (ByteVector scratch(4096); await_readable();) {
      if (!read(scratch)) return true;
    }
    return false;
  }

 private:
  static sockaddr_in loopback(std::uint16_t port) {
    return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
  }

  int fd_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::uint16_t port_ = 0;
};

// A running bus that records its callbacks.
class Node {
 public:
  struct Events {
    std::vector<Frame> frames{};
    std::vector<PeerIndex> senders{};
    std::vector<bool> links{};
    std::vector<std::string> warnings{};
    std::vector<std::string> refusals{};
  };

  explicit Node(Options options, Callbacks callbacks = {}) {
    callbacks.on_frame = [this](PeerIndex peer, std::uint8_t type, ByteVector body) {
      record(events_.senders, peer);
      record(events_.frames, Frame{.type = type, .body = std::move(body)});
    };
    callbacks.on_link = [this](PeerIndex, bool up) { record(events_.links, up); };
    callbacks.on_warning = [this](const Error& warning) { record(events_.warnings, warning.to_string()); };
    callbacks.on_refused = [this](PeerIndex, const std::string& code, const std::string& message) {
      record(events_.refusals, code + ": " + message);
    };
    auto opened = Bus::open(std::move(options), std::move(callbacks));
    SLUICE_ASSERT(opened.has_value(), "{}", opened.error().to_string());
    bus_ = *std::move(opened);
    bus_->start();
  }

  Bus* operator->() { return bus_.get(); }
  Events events() {
    const std::scoped_lock lock(mutex_);
    return events_;
  }
  testing::AssertionResult await(const std::function<bool(const Events&)>& condition) {
    std::unique_lock lock(mutex_);
    if (changed_.wait_for(lock, kDeadline, [&] { return condition(events_); })) return testing::AssertionSuccess();
    return testing::AssertionFailure() << "timed out; warnings: " << testing::PrintToString(events_.warnings);
  }
  testing::AssertionResult await_links(const std::vector<bool>& links) {
    return await([&](const Events& seen) { return seen.links == links; });
  }
  testing::AssertionResult await_frames(std::size_t count) {
    return await([&](const Events& seen) { return seen.frames.size() == count; });
  }
  testing::AssertionResult await_warning(std::string_view text) {
    return await(
        [&](const Events& seen) { return std::ranges::any_of(seen.warnings, [&](const auto& line) { return line.contains(text); }); });
  }

 private:
  template <typename T>
  void record(std::vector<T>& list, T event) {
    const std::scoped_lock lock(mutex_);
    list.push_back(std::move(event));
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  Events events_;
  std::unique_ptr<Bus> bus_;
};

// A member that dials member 1 and then reads and writes only when the test says so.
struct ManualPeer {
  ManualPeer(const Options& options, std::uint16_t port)
      : local{.options = options, .credentials = Credentials::derive(options).value()}, socket(port) {}

  [[nodiscard]] bool connect() {
    flush();
    for (bool healthy = true; healthy && !session.established(); flush()) healthy = socket.await_readable() && session.handshake();
    return session.established();
  }
  void flush() {
    while (session.encrypt() && !session.output().empty()) {
      const Bytes segment = session.output().segments().front().bytes;
      socket.write(segment);
      session.output().consume(segment.size());
    }
  }
  Frame receive() {
    while (true) {
      if (auto frame = session.receive().value()) return *std::move(frame);
      if (!socket.await_readable()) throw std::runtime_error("no frame arrived");
    }
  }

  LocalNode local;
  Socket socket;
  Session session{local, PeerIndex{1}, [this](MutableBytes into) { return socket.read(into); }};
};

class Loopback : public testing::Test {
 protected:
  // The timeouts exceed kDeadline, so they fire only in tests that shorten them.
  [[nodiscard]] Options member(PeerIndex self, std::string secret = kSecret) const {
    Options options{.cluster = "test",
                    .self = self,
                    .secret = std::move(secret),
                    .reconnect_interval = std::chrono::milliseconds(10),
                    .handshake_timeout = 10 * kDeadline,
                    .silence_timeout = 10 * kDeadline};
    for (const Socket& port : ports_)
      options.members.push_back({fmt::format("n{}", options.members.size()), fmt::format("127.0.0.1:{}", port.port())});
    return options;
  }

 private:
  std::array<Socket, 3> ports_;
};

}  // namespace sluice::bus::test
