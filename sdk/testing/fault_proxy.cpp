// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/fault_proxy.hpp>

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <condition_variable>
#include <cstring>
#include <functional>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <vector>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::testing {
namespace {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size;

  SocketAddress(const void* address, socklen_t bytes) : size(bytes) { std::memcpy(&storage, address, bytes); }
};

int checked_syscall(int result) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), "fault proxy");
  return result;
}

void enable_option(const FileDescriptor& socket, int level, int option) {
  const int on = 1;
  ::setsockopt(socket.get(), level, option, &on, sizeof on);
}

// Replaces a `port` of 0 with the one that the kernel chose.
FileDescriptor bind_loopback(std::uint16_t& port) {
  FileDescriptor socket(checked_syscall(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)));
  enable_option(socket, SOL_SOCKET, SO_REUSEADDR);
  sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
  socklen_t size = sizeof address;
  checked_syscall(::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), size));
  checked_syscall(::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size));
  port = ntohs(address.sin_port);
  return socket;
}

// One socket of a proxied connection.
struct ProxyEnd {
  FileDescriptor socket;
  std::string received = {};  // not yet sent to the other end
  bool at_eof = false;

  [[nodiscard]] bool can_receive() const { return received.empty() && !at_eof; }
  [[nodiscard]] pollfd interest(const ProxyEnd& other) const {
    const auto events = static_cast<short>((can_receive() ? POLLIN : 0) | (other.received.empty() ? 0 : POLLOUT));
    return {.fd = events == 0 ? -1 : socket.get(), .events = events, .revents = 0};
  }
};

}  // namespace

// One thread moves all bytes. A change stops that thread, so the change has taken effect when its call returns.
class FaultProxy::Impl {
 public:
  explicit Impl(FaultProxy& faults) : faults_(faults) { set_down(false); }

  [[nodiscard]] std::uint16_t port() const { return port_; }
  void forward_to(const std::vector<SocketAddress>& server) {
    change([&] { server_ = server; });
  }
  void drop() {
    change([this] { links_.clear(); });
  }
  void set_down(bool down) {
    change([&] {
      if (down) {
        links_.clear();
        listener_.reset();
      } else if (!listener_) {
        std::uint16_t port = port_;
        listener_ = bind_loopback(port);
        checked_syscall(::listen(listener_.get(), SOMAXCONN));
      }
    });
  }
  void set_hanging(bool hangs) {
    change([&] {
      hangs_ = hangs;
      if (!hangs) links_.clear();
      note_discarded(false);
    });
  }
  bool wait_until_hanging(std::chrono::milliseconds timeout) {
    std::unique_lock lock(discarded_mutex_);
    return discarded_changed_.wait_for(lock, timeout, [this] { return has_discarded_; });
  }

 private:
  struct Link {
    ProxyEnd client;
    ProxyEnd server;
  };

  void change(const std::function<void()>& apply) {
    const std::scoped_lock lock(change_mutex_);
    thread_ = {};
    apply();
    wake_.reset(checked_syscall(::eventfd(0, EFD_CLOEXEC)));
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  }

  void run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { ::eventfd_write(wake_.get(), 1); });
    do {
      std::vector<pollfd> waits{{wake_.get(), POLLIN, 0}, {listener_.get(), POLLIN, 0}};
      for (const Link& link : links_) waits.insert(waits.end(), {link.client.interest(link.server), link.server.interest(link.client)});
      ::poll(waits.data(), waits.size(), -1);
      if (waits[1].revents != 0) accept();
      for (auto link = links_.begin(); link != links_.end();) link = serve(*link) ? link + 1 : links_.erase(link);
    } while (!stop.stop_requested());
  }

  // Closes the client's connection if the server is unreachable.
  void accept() {
    FileDescriptor client(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!client) return;
    for (const SocketAddress& address : server_) {
      FileDescriptor server(::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
      if (::connect(server.get(), reinterpret_cast<const sockaddr*>(&address.storage), address.size) != 0) continue;
      enable_option(client, IPPROTO_TCP, TCP_NODELAY);
      enable_option(server, IPPROTO_TCP, TCP_NODELAY);
      links_.push_back({.client = {std::move(client)}, .server = {std::move(server)}});
      return faults_.count_connection();
    }
  }

  // Returns false if the link has ended.
  bool serve(Link& link) {
    if (relay(link.client, link.server, Message::kRequest) && relay(link.server, link.client, Message::kResponse)) {
      return !link.client.at_eof || !link.server.at_eof;
    }
    const linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(link.client.socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    return false;
  }

  // Does not block. Returns false if the connection must be reset.
  bool relay(ProxyEnd& from, const ProxyEnd& to, Message message) {
    if (from.can_receive()) {
      const ssize_t count = ::recv(from.socket.get(), buffer_.data(), buffer_.size(), MSG_DONTWAIT);
      if (count < 0) return errno == EAGAIN;
      if (count == 0) {
        from.at_eof = true;
        ::shutdown(to.socket.get(), SHUT_WR);
      } else if (faults_.loses(message)) {
        return false;
      } else if (hangs_ && message == Message::kRequest) {
        note_discarded(true);
      } else {
        from.received.assign(buffer_.data(), static_cast<std::size_t>(count));
      }
    }
    if (from.received.empty()) return true;
    const ssize_t sent = ::send(to.socket.get(), from.received.data(), from.received.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) return errno == EAGAIN;
    from.received.erase(0, static_cast<std::size_t>(sent));
    return true;
  }

  void note_discarded(bool discarded) {
    const std::scoped_lock lock(discarded_mutex_);
    has_discarded_ = discarded;
    discarded_changed_.notify_all();
  }

  FaultProxy& faults_;
  std::uint16_t port_ = 0;
  FileDescriptor reservation_ = bind_loopback(port_);  // keeps the port while there is no listener
  FileDescriptor listener_;
  FileDescriptor wake_;
  std::vector<SocketAddress> server_;
  std::vector<Link> links_;
  std::array<char, 65'536> buffer_{};
  bool hangs_ = false;
  std::mutex discarded_mutex_;
  std::condition_variable discarded_changed_;
  bool has_discarded_ = false;
  std::mutex change_mutex_;
  std::jthread thread_;
};

FaultProxy::FaultProxy() : impl_(std::make_unique<Impl>(*this)) {}

FaultProxy::~FaultProxy() = default;

void FaultProxy::forward_to(const std::string& host, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found); error != 0) {
    throw std::invalid_argument("the fault proxy cannot resolve \"" + host + "\": " + ::gai_strerror(error));
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) addresses.emplace_back(one->ai_addr, one->ai_addrlen);
  ::freeaddrinfo(found);
  impl_->forward_to(addresses);
}

void FaultProxy::forward_to(const std::string& unix_socket_path) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (!unix_socket_path.starts_with('/') || unix_socket_path.size() >= sizeof address.sun_path) {
    throw std::invalid_argument('"' + unix_socket_path +
                                "\" is not an absolute path of at most 107 bytes; for TCP, pass a host and a port");
  }
  unix_socket_path.copy(address.sun_path, unix_socket_path.size());
  impl_->forward_to({SocketAddress(&address, sizeof address)});
}

std::uint16_t FaultProxy::port() const {
  return impl_->port();
}

void FaultProxy::drop_connections() {
  impl_->drop();
}

void FaultProxy::set_server_down(bool down) {
  impl_->set_down(down);
}

void FaultProxy::hang() {
  impl_->set_hanging(true);
}

bool FaultProxy::wait_until_hanging(std::chrono::milliseconds timeout) {
  return impl_->wait_until_hanging(timeout);
}

void FaultProxy::let_go() {
  impl_->set_hanging(false);
}

}  // namespace sluice::testing
