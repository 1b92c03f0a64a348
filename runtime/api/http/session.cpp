// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/session.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <memory>
#include <utility>

#include <sys/socket.h>

#include <fmt/format.h>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <sluice/http_request_head.hpp>

#include "runtime/api/http/access/connection_login.hpp"
#include "runtime/api/http/access/transport.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/server.hpp"
#include "runtime/base/host_port.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace bhttp = boost::beast::http;
using Socket = asio::generic::stream_protocol::socket;

constexpr auto kTupleToken = asio::as_tuple(asio::use_awaitable);
constexpr std::size_t kBufferBytesMax = 128u << 10;

bool is_read_only(std::string_view method) {
  return method == "GET" || method == "HEAD";
}

// A browser cannot send these media types to another origin without asking first. Another type of body stays as it is, and is refused.
std::string foreign_content_type(std::string_view method, std::string_view header, bool has_body) {
  const std::string_view type = header.substr(0, header.find_first_of("; "));
  const bool is_json = type.starts_with("application/") && (type.ends_with("+json") || type == "application/octet-stream");
  return std::string(is_json || !has_body || method == "DELETE" ? kJson : header);
}

Response answer(const Route& route, const Request& request) {
  try {
    return route.handler(request);
  } catch (const std::exception& e) {
    return problem(Error(sluice::Errc::kInternal, fmt::format("the handler of {} failed: {}", request.path, e.what())));
  }
}

// Hands the request to a worker and resumes on the I/O thread. The work guard keeps the I/O context alive meanwhile.
// Not a coroutine itself: gcc 12 destroys capturing lambdas twice inside co_await expressions.
asio::awaitable<Response> run_on_worker(asio::io_context& workers, asio::any_io_executor io, const Route& route, const Request& request) {
  return asio::async_initiate<const asio::use_awaitable_t<>, void(Response)>(
      [&workers, io, &route, &request](auto handler) {
        auto guard = asio::make_work_guard(io);
        asio::post(workers, [handler = std::move(handler), guard = std::move(guard), &route, &request]() mutable {
          Response response = answer(route, request);
          auto executor = guard.get_executor();
          asio::post(executor, [handler = std::move(handler), response = std::move(response)]() mutable { handler(std::move(response)); });
        });
      },
      asio::use_awaitable);
}

// Of both kinds of socket: one type for the two, because each would compile all of this anew.
std::string peer_name(Socket& socket) {
  boost::system::error_code error;
  const auto peer = socket.remote_endpoint(error);
  if (error) return "unknown";
  if (peer.protocol().family() == AF_UNIX) {
    ucred credentials{};
    socklen_t size = sizeof credentials;
    if (getsockopt(socket.native_handle(), SOL_SOCKET, SO_PEERCRED, &credentials, &size) != 0) return "unix";
    return fmt::format("unix uid={} pid={}", credentials.uid, credentials.pid);
  }
  asio::ip::tcp::endpoint address;
  std::memcpy(address.data(), peer.data(), std::min(peer.size(), address.capacity()));
  return fmt::format("{}:{}", address.address().to_string(), address.port());
}

// Adds to a counter of SessionShared for as long as it lives.
class Share {
 public:
  Share(std::uint64_t& counter, std::uint64_t amount) : counter_(counter), amount_(amount) { counter_ += amount_; }
  ~Share() { counter_ -= amount_; }
  Share(const Share&) = delete;
  Share& operator=(const Share&) = delete;

 private:
  std::uint64_t& counter_;
  std::uint64_t amount_;
};

class Session {
 public:
  Session(Socket socket, Listener listener, SessionShared& shared)
      : shared_(shared), peer_(peer_name(socket)), stream_(std::move(socket)), buffer_(kBufferBytesMax) {
    place_ = shared_.live.insert(shared_.live.end(), {.listener = listener, .close = [this] { stream_.close(); }});
  }
  ~Session() { shared_.live.erase(place_); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  asio::awaitable<void> run() {
    if (place_->listener == Listener::kApi && shared_.credentials.certificate) {
      stream_.expires_after(kHeadTimeout);
      const auto handshake = co_await stream_.start_tls(*shared_.credentials.certificate);
      if (handshake == Transport::Handshake::kPlainHttp) {
        Response refusal = problem(Error(Errc::kBadRequest, "this port requires TLS; use https://"));
        co_await write(std::move(refusal), 11, false, false);
        co_await discard();
      }
      if (handshake != Transport::Handshake::kDone) co_return;
    }
    co_await serve_requests();
    stream_.expires_after(kHttpLingerIdleTime);
    co_await stream_.shutdown_send();
  }

 private:
  using Parser = bhttp::request_parser<bhttp::string_body>;

  asio::awaitable<void> serve_requests() {
    while (!shared_.stop.stop_requested()) {
      Parser parser;
      parser.header_limit(kHeaderBytesMax);
      parser.body_limit(kBodyBytesMax);
      stream_.expires_after(kHeadTimeout);
      auto [error, bytes] = co_await bhttp::async_read_header(stream_, buffer_, parser, kTupleToken);
      if (place_->evicted) co_return;
      if (error) {
        co_await refuse_unread(error);
        co_return;
      }
      place_->busy = true;
      const bool go_on = co_await exchange(parser);
      become_idle();
      if (!go_on) co_return;
    }
  }

  [[nodiscard]] bool is_foreign() const { return static_cast<bool>(shared_.foreign_api); }
  [[nodiscard]] bool serves_anonymous() const { return shared_.anonymous_role != Role::kAnonymous; }

  // A chunked body counts as the largest that the route accepts.
  static std::uint64_t body_length(const Parser& parser, const Route& route) {
    return parser.get().chunked() ? route.body_bytes_max : parser.content_length().value_or(0);
  }

  // Runs for each request, so that a revoked key also stops working on open connections.
  Result<void> authenticate(const bhttp::fields& headers, Request& request) {
    if (place_->listener == Listener::kMetrics) return {};
    if (place_->listener == Listener::kSocket || (!shared_.credentials.keys && !serves_anonymous())) {
      request.role = Role::kAdmin;
      return {};
    }
    const std::size_t count = headers.count(bhttp::field::authorization);
    if (serves_anonymous() && (count == 0 || !shared_.credentials.keys)) {
      request.role = shared_.anonymous_role;
      return {};
    }
    if (count > 0) {
      if (!shared_.accepts_login)
        return fail(Errc::kForbidden, "this port has no TLS, so it accepts no API key; send the request without a login");
      const std::string_view authorization = count == 1 ? std::string_view(headers[bhttp::field::authorization]) : "";
      return login_.authenticate(*shared_.credentials.keys, authorization, is_foreign(), request);
    }
    // Without the port and path, the logger can suppress repeats.
    if (!is_read_only(request.method)) logging::Logger().warn("no API key from {}", peer_.substr(0, peer_.rfind(':')));
    return {};
  }

  // The allow-list prevents DNS rebinding, which needs a DNS name that the operator does not control.
  bool is_trusted_host(std::string_view header) const {
    const auto parts = split_host_port(header);
    if (!parts) return false;
    const Credentials& credentials = shared_.credentials;
    // Nobody can register a public name without a dot, such as that of a Compose service.
    if (place_->listener == Listener::kApi && serves_anonymous() && (is_ip_address(parts->host) || !parts->host.contains('.'))) return true;
    if (is_ip_address(parts->host)) return place_->listener == Listener::kMetrics || credentials.keys.has_value();
    return credentials.certificate && credentials.certificate->covers(parts->host);
  }

  void become_idle() {
    place_->busy = false;
    shared_.live.splice(shared_.live.end(), shared_.live, place_);
  }

  // One request whose head has been read. Answers false if the connection is to be closed.
  asio::awaitable<bool> exchange(Parser& parser) {
    const auto& message = parser.get();
    const std::shared_ptr<const Router> router = shared_.router;
    Request request;
    request.method = std::string(message.method_string());
    request.peer = peer_;
    request.stop = shared_.stop;
    const Result<void> login = authenticate(message, request);
    place_->anonymous = request.key_name.empty() && request.role != Role::kAdmin;
    const bool has_body = parser.content_length().value_or(0) > 0 || message.chunked();
    HttpRequestHead head(message.target(), message.version());
    for (const auto& field : message) head.add_header(field.name_string(), field.value());
    auto route = admit(*router, parser, head, login, request);
    if (!route) {
      const auto invalid = head.rejection();
      Response refusal = problem(invalid ? invalid->status : http_status(route.error()), route.error());
      if (route.error().is(Errc::kMethodNotAllowed)) refusal.headers.emplace_back("Allow", router->allowed_methods(request));
      shared_.audit.record(request, nullptr, refusal);
      const bool body_may_follow = has_body || invalid || route.error().is(Errc::kLengthRequired);
      const bool keep = message.keep_alive() && !body_may_follow;
      const bool written = co_await write(std::move(refusal), message.version(), keep, request.method == "HEAD");
      if (written && body_may_follow) co_await discard();
      co_return written&& keep;
    }
    const Share body_share(shared_.body_bytes_in_flight, body_length(parser, **route));
    if (message.chunked()) parser.body_limit((*route)->body_bytes_max);
    if (has_body && !co_await read_body(parser)) co_return false;
    request.body = std::move(parser.get().body());
    Response response = co_await dispatch(**route, request);
    // Peers that do not read must not pile up answers. What changed something is told in any case; those answers are small.
    if (request.method == "GET" && shared_.answer_bytes_in_flight + response.body.size() > kAnswerBytesInFlightMax) {
      response = problem(
          Error(Errc::kBusy, fmt::format("the server is busy sending {} bytes of other responses", shared_.answer_bytes_in_flight)));
    }
    const Share answer_share(shared_.answer_bytes_in_flight, response.body.size());
    shared_.audit.record(request, *route, response);
    const bool keep = message.keep_alive() && !shared_.stop.stop_requested();
    const bool written = co_await write(std::move(response), message.version(), keep, request.method == "HEAD");
    co_return written&& keep;
  }

  Result<const Route*> admit(const Router& router, const Parser& parser, const HttpRequestHead& received, const Result<void>& login,
                             Request& request) const {
    const auto& message = parser.get();
    const auto parsed = parse_target(received.target(), request);  // first, so that the log can name the path
    if (const auto invalid = received.rejection()) return fail(Errc::kBadRequest, invalid->reason);
    if (!parsed) return fail(parsed.error());
    SLUICE_CHECK(login);
    Head head{.method = request.method,
              .host = received.host(),
              .content_type = std::string(message[bhttp::field::content_type]),
              .has_request_header = message.find("X-Sluice-Request") != message.end(),
              .host_trusted = is_trusted_host(received.host()),
              .monitoring_only = place_->listener == Listener::kMetrics};
    if (is_foreign()) {
      // Sec-Fetch-Site is "none" for an address that the user typed.
      const std::string_view site = message["Sec-Fetch-Site"];
      if (message.count(bhttp::field::origin) > 0 || (!site.empty() && site != "none"))
        return fail(Errc::kForbidden, "this port refuses requests from web pages");
      head.has_request_header = true;
      head.content_type =
          foreign_content_type(head.method, head.content_type, message.chunked() || parser.content_length().value_or(0) > 0);
      if (!request.segments.empty() && request.segments.back().empty()) request.segments.pop_back();
    }
    SLUICE_TRY(const Route* route, router.admit(head, request));
    if (message.chunked() && !is_foreign())
      return fail(Errc::kLengthRequired, "chunked request bodies are not supported; send Content-Length");
    // Without a length the body counts as empty, and a producer would get 200 for records that were never read.
    if (route->takes_ndjson && !parser.content_length()) return fail(Errc::kLengthRequired, "the request has no Content-Length header");
    if (!received.content_codings().empty()) {
      return fail(Errc::kUnsupportedMediaType, "Content-Encoding is not supported; send the body uncompressed");
    }
    const std::uint64_t length = body_length(parser, *route);
    if (length > route->body_bytes_max) {
      return fail(Errc::kBodyTooLarge,
                  fmt::format("the body has {} bytes; {} accepts at most {}", length, request.path, route->body_bytes_max));
    }
    if (shared_.body_bytes_in_flight + length > kBodyBytesInFlightMax) {
      return fail(Errc::kBusy, fmt::format("the server is busy receiving {} bytes of other requests", shared_.body_bytes_in_flight));
    }
    return route;
  }

  asio::awaitable<bool> read_body(Parser& parser) {
    stream_.expires_after(kBodyTimeout);
    if (parser.get().version() >= 11 && beast::iequals(parser.get()[bhttp::field::expect], "100-continue")) {
      bhttp::response<bhttp::empty_body> go_ahead(bhttp::status::continue_, parser.get().version());
      auto [error, bytes] = co_await bhttp::async_write(stream_, go_ahead, kTupleToken);
      if (error) co_return false;
    }
    auto [error, bytes] = co_await bhttp::async_read(stream_, buffer_, parser, kTupleToken);
    if (error == bhttp::error::body_limit) {
      Response refusal = problem(Error(Errc::kBodyTooLarge, "the chunked request body is too large"));
      co_await write(std::move(refusal), 11, false, false);
      co_await discard();
    }
    co_return !error;
  }

  asio::awaitable<Response> dispatch(const Route& route, const Request& request) {
    std::size_t& in_flight = place_->anonymous ? shared_.anonymous_requests_in_flight : shared_.requests_in_flight;
    if (in_flight >= kRequestsInFlightMax || (route.waits && shared_.waiting_requests >= kWaitingRequestsMax)) {
      co_return problem(
          Error(Errc::kBusy, route.waits ? "too many requests are waiting for records or actions" : "too many requests are being served"));
    }
    in_flight += 1;
    shared_.waiting_requests += route.waits ? 1 : 0;
    // Scrapes need no key and may be slow, so they must not occupy the workers of the API and the probes.
    const bool scrape = place_->listener == Listener::kMetrics && route.pattern != "/health" && route.pattern != "/ready";
    asio::io_context& workers = scrape ? shared_.monitoring_workers : shared_.workers;
    Response response = co_await run_on_worker(workers, stream_.get_executor(), route, request);
    in_flight -= 1;
    shared_.waiting_requests -= route.waits ? 1 : 0;
    co_return response;
  }

  asio::awaitable<bool> write(Response from, unsigned version, bool keep_alive, bool head_only) {
    if (is_foreign()) from = shared_.foreign_api(std::move(from));
    bhttp::response<bhttp::string_body> message(static_cast<bhttp::status>(from.status), version);
    message.set(bhttp::field::server, "sluice");
    message.set(bhttp::field::date, format_http_date(std::chrono::system_clock::now()));
    if (!from.content_type.empty()) message.set(bhttp::field::content_type, from.content_type);
    message.set(bhttp::field::cache_control, "no-store");
    message.set("X-Content-Type-Options", "nosniff");
    for (const auto& [name, value] : from.headers) message.set(name, value);
    message.keep_alive(keep_alive);
    if (head_only) {
      message.content_length(from.body.size());
    } else {
      message.body() = std::move(from.body);
      message.prepare_payload();
    }
    stream_.expires_after(kWriteTimeout);
    auto [error, bytes] = co_await bhttp::async_write(stream_, message, kTupleToken);
    co_return !error;
  }

  // A head that could not be read: too large, malformed or never complete.
  asio::awaitable<void> refuse_unread(beast::error_code error) {
    if (error == bhttp::error::header_limit) {
      co_await write(problem(431, Error(Errc::kBadRequest, fmt::format("the request line and headers exceed {} bytes", kHeaderBytesMax))),
                     11, false, false);
    } else if (error == bhttp::error::body_limit) {
      co_await write(problem(Error(Errc::kBodyTooLarge, fmt::format("the request body exceeds the limit of {} bytes", kBodyBytesMax))), 11,
                     false, false);
    } else if (error.category() == bhttp::make_error_code(bhttp::error::bad_method).category() && error != bhttp::error::end_of_stream &&
               error != bhttp::error::partial_message) {
      co_await write(problem(Error(Errc::kBadRequest, fmt::format("malformed HTTP request: {}", error.message()))), 11, false, false);
    } else {
      co_return;
    }
    co_await discard();
  }

  asio::awaitable<void> discard() {
    become_idle();
    co_await stream_.shutdown_send();
    const auto deadline = std::chrono::steady_clock::now() + kHttpLingerTime;
    std::array<char, 16'384> sink;
    std::uint64_t taken = 0;
    while (taken < kHttpLingerBytes && std::chrono::steady_clock::now() < deadline) {
      stream_.expires_after(kHttpLingerIdleTime);
      auto [error, bytes] = co_await stream_.async_read_some(asio::buffer(sink), kTupleToken);
      if (error) co_return;
      taken += bytes;
    }
  }

  SessionShared& shared_;
  std::string peer_;
  ConnectionLogin login_;
  Transport stream_;
  beast::flat_buffer buffer_;
  std::list<SessionShared::Live>::iterator place_;
};

}  // namespace

asio::awaitable<void> serve(asio::generic::stream_protocol::socket socket, Listener listener, SessionShared& shared) {
  Session session(std::move(socket), listener, shared);
  co_await session.run();
}

}  // namespace sluice::http
