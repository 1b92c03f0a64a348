// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/server.hpp"

#include <algorithm>
#include <cerrno>
#include <thread>
#include <utility>
#include <vector>

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "runtime/api/http/access/listen.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/session.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {

namespace {

namespace asio = boost::asio;
using Local = asio::local::stream_protocol;

constexpr std::size_t kSocketPathMax = 107;
constexpr std::chrono::milliseconds kAcceptRetryDelay{100};  // after accept failed, for example for want of descriptors
constexpr std::size_t kMonitoringWorkers = 2;

// Takes a stale socket away; a live one, or something that is no socket, is refused.
Result<void> clear_stale_socket(asio::io_context& io, const std::filesystem::path& path) {
  struct stat info{};
  if (lstat(path.c_str(), &info) != 0) {
    if (errno == ENOENT) return {};
    return fail(errno_error(errno, fmt::format("cannot stat {}", path.string())));
  }
  if (!S_ISSOCK(info.st_mode)) return fail(Errc::kSocketInUse, fmt::format("{} exists and is not a socket", path.string()));
  Local::socket probe(io);
  boost::system::error_code error;
  probe.connect(Local::endpoint(path.string()), error);
  if (!error) return fail(Errc::kSocketInUse, fmt::format("another process is listening on {}", path.string()));
  if (unlink(path.c_str()) != 0) return fail(errno_error(errno, fmt::format("cannot remove the stale socket {}", path.string())));
  return {};
}

Result<void> bind_socket(asio::io_context& io, Acceptor& acceptor, const std::filesystem::path& path) {
  if (path.string().size() > kSocketPathMax) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("[http] socket {} is longer than the {} bytes the system allows", path.string(), kSocketPathMax));
  }
  SLUICE_CHECK(clear_stale_socket(io, path));
  boost::system::error_code error;
  acceptor.open(Local(), error);
  // The mode is set before the name exists, so that there is no moment in which others may connect; umask can only narrow it.
  if (!error && fchmod(acceptor.native_handle(), 0660) != 0) error.assign(errno, boost::system::system_category());
  if (!error) acceptor.bind(Local::endpoint(path.string()), error);
  if (!error && chmod(path.c_str(), 0660) != 0) error.assign(errno, boost::system::system_category());
  if (!error) acceptor.listen(kListenBacklog, error);
  if (error) return fail(errno_error(error.value(), fmt::format("cannot listen on {}", path.string())));
  return {};
}

}  // namespace

struct Server::Impl {
  Impl(Options given, Router rules) : options(std::move(given)) { shared.router = std::make_shared<const Router>(std::move(rules)); }

  // If the listener is at its limit, evicts its least recently used connection that is idle or anonymous. Returns false if there is none.
  bool make_room(Listener listener) {
    const auto is_open = [listener](const SessionShared::Live& session) { return session.listener == listener && !session.evicted; };
    if (std::cmp_less(std::ranges::count_if(shared.live, is_open), kConnectionsMax)) return true;
    const auto idle =
        std::ranges::find_if(shared.live, [&](const auto& session) { return is_open(session) && (!session.busy || session.anonymous); });
    if (idle == shared.live.end()) return false;
    idle->evicted = true;
    idle->close();
    return true;
  }

  asio::awaitable<void> accept_loop(Acceptor& acceptor, Listener listener) {
    while (acceptor.is_open()) {
      auto [error, socket] = co_await acceptor.async_accept(asio::as_tuple(asio::use_awaitable));
      if (error == asio::error::operation_aborted) co_return;
      if (error) {
        asio::steady_timer timer(io, kAcceptRetryDelay);
        co_await timer.async_wait(asio::as_tuple(asio::use_awaitable));
        continue;
      }
      if (!make_room(listener)) continue;  // the socket closes as it goes
      spawn(serve(std::move(socket), listener, shared));
    }
  }

  // Every coroutine lives on `io`, whose run() returns only when the last of them has ended: that is the join.
  void spawn(asio::awaitable<void> coroutine) {
    asio::co_spawn(io, std::move(coroutine), [](std::exception_ptr failure) {
      if (!failure) return;
      try {
        std::rethrow_exception(failure);
      } catch (const std::exception& e) {
        logging::Logger().warn("an HTTP connection ended with an exception: {}", e.what());
      }
    });
  }

  asio::awaitable<void> close_late_sessions() {
    co_await grace.async_wait(asio::as_tuple(asio::use_awaitable));
    for (auto& session : shared.live) session.close();
  }

  void run() {
    io_thread = std::thread([this] {
      pthread_setname_np(pthread_self(), "sluice-http");
      io.run();
    });
    for (std::size_t i = 0; i < kWorkers; ++i) {
      workers.emplace_back([this, i] {
        pthread_setname_np(pthread_self(), fmt::format("sluice-http-w{}", i).c_str());
        work.run();
      });
    }
    for (std::size_t i = 0; metrics_port != 0 && i < kMonitoringWorkers; ++i) {
      workers.emplace_back([this] {
        pthread_setname_np(pthread_self(), "sluice-metrics");
        monitoring_work.run();
      });
    }
  }

  void stop() {
    if (!io_thread.joinable()) return;
    stop_source.request_stop();
    asio::post(io, [this] {
      boost::system::error_code ignored;
      tcp_acceptor.close(ignored);
      metrics_acceptor.close(ignored);
      local_acceptor.close(ignored);
      for (auto& session : shared.live) {
        if (!session.busy) session.close();
      }
      grace.expires_after(kStopGrace);
      spawn(close_late_sessions());
      io_guard.reset();
      watch_for_last_session();
    });
    io_thread.join();
    work_guard.reset();
    monitoring_guard.reset();
    for (std::thread& worker : workers) worker.join();
    if (!options.socket.empty()) unlink(options.socket.c_str());
  }

  // Ends the grace as soon as nobody needs it.
  void watch_for_last_session() {
    if (shared.live.empty()) {
      grace.cancel();
      return;
    }
    poll.expires_after(std::chrono::milliseconds(10));
    poll.async_wait([this](boost::system::error_code) { watch_for_last_session(); });
  }

  Options options;
  asio::io_context io{1};
  asio::io_context work;
  asio::io_context monitoring_work;
  asio::executor_work_guard<asio::io_context::executor_type> io_guard{io.get_executor()};
  asio::executor_work_guard<asio::io_context::executor_type> work_guard{work.get_executor()};
  asio::executor_work_guard<asio::io_context::executor_type> monitoring_guard{monitoring_work.get_executor()};
  Acceptor tcp_acceptor{io};
  Acceptor metrics_acceptor{io};
  Acceptor local_acceptor{io};
  asio::steady_timer grace{io};
  asio::steady_timer poll{io};
  std::stop_source stop_source;
  SessionShared shared{.router = nullptr,
                       .credentials = options.credentials,
                       .workers = work,
                       .monitoring_workers = monitoring_work,
                       .audit = RequestAudit(options.audit, options.audit_records),
                       .stop = stop_source.get_token(),
                       .foreign_api = options.foreign_api,
                       .anonymous_role = options.anonymous_role,
                       .live = {}};
  std::uint16_t port = 0;
  std::uint16_t metrics_port = 0;
  std::thread io_thread;
  std::vector<std::thread> workers;
};

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Server::~Server() {
  stop();
}

Result<std::unique_ptr<Server>> Server::start(Options options, Router router) {
  auto impl = std::make_unique<Impl>(std::move(options), std::move(router));
  const Options& given = impl->options;
  if (!given.address.empty()) {
    const bool may_be_remote = given.anonymous_role != Role::kAnonymous || (given.credentials.certificate && given.credentials.keys);
    SLUICE_CHECK(bind_port(impl->tcp_acceptor, "[http]", given.address,
                           /*loopback_only=*/!may_be_remote));
    const auto bound = to_tcp_endpoint(impl->tcp_acceptor.local_endpoint());
    impl->port = bound.port();
    impl->shared.accepts_login = given.credentials.certificate || bound.address().is_loopback();
  }
  if (!given.metrics_address.empty()) {
    SLUICE_CHECK(bind_port(impl->metrics_acceptor, "[http]", given.metrics_address, /*loopback_only=*/false));
    impl->metrics_port = to_tcp_endpoint(impl->metrics_acceptor.local_endpoint()).port();
  }
  if (!given.socket.empty()) SLUICE_CHECK(bind_socket(impl->io, impl->local_acceptor, given.socket));
  impl->spawn(impl->accept_loop(impl->tcp_acceptor, Listener::kApi));
  impl->spawn(impl->accept_loop(impl->metrics_acceptor, Listener::kMetrics));
  impl->spawn(impl->accept_loop(impl->local_acceptor, Listener::kSocket));
  impl->run();
  return std::unique_ptr<Server>(new Server(std::move(impl)));
}

void Server::replace_routes(Router router) {
  asio::post(impl_->io, [impl = impl_.get(), next = std::make_shared<const Router>(std::move(router))]() mutable {
    impl->shared.router = std::move(next);
  });
}

void Server::replace_credentials(Credentials credentials) {
  asio::post(impl_->io, [&current = impl_->shared.credentials, next = std::move(credentials)] {
    if (next.certificate) current.certificate = next.certificate;
    if (next.keys) current.keys = next.keys;
  });
}

std::uint16_t Server::metrics_port() const {
  return impl_->metrics_port;
}

Result<void> check_port_is_free(const std::string& address) {
  asio::io_context io(1);
  Acceptor acceptor(io);
  return bind_port(acceptor, "[http]", address, /*loopback_only=*/false);
}

std::uint16_t Server::port() const {
  return impl_->port;
}

void Server::stop() {
  impl_->stop();
}

}  // namespace sluice::http
