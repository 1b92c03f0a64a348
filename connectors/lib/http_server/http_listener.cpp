// SPDX-License-Identifier: Apache-2.0
#include "http_listener.hpp"

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <strings.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <exception>
#include <list>
#include <optional>
#include <sstream>
#include <thread>
#include <tuple>
#include <utility>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <sluice/http_request_head.hpp>
#include <sluice/outcome.hpp>

#include "connection_stream.hpp"

namespace sluice::http_server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;

constexpr auto kTuple = asio::as_tuple(asio::use_awaitable);
constexpr std::size_t kBufferBytesMax = 128U << 10;
constexpr std::chrono::milliseconds kAcceptPause{100};  // after accept has failed, for example for want of descriptors
constexpr std::chrono::milliseconds kStopGrace{500};
constexpr std::string_view kHttp2Start = "PRI ";
constexpr std::chrono::seconds kHttp2Tick{1};

// All sessions and the listener itself live on one thread.
struct Shared {
  ListenerOptions options;
  ListenerHandler handler;
  std::unique_ptr<asio::ssl::context> tls = make_tls_context(options.tls, options.tls_code, handler.open_http2 != nullptr);
  bool stopping = false;
  std::chrono::sys_seconds date_second{};
  std::string date{};  // the Date header of that second
};

std::string format_response(Shared& shared, const HttpResponse& response, bool keep_alive, bool head_only) {
  const auto second = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  if (std::exchange(shared.date_second, second) != second) shared.date = format_http_date(second);
  std::string extra;
  for (const auto& [name, value] : response.headers) extra.append(name).append(": ").append(value).append("\r\n");
  if (!keep_alive) extra += "Connection: close\r\n";
  const std::string_view reason = http::obsolete_reason(static_cast<http::status>(response.status));
  const std::string_view body = head_only ? std::string_view() : response.body;
  return fmt::format("HTTP/1.1 {} {}\r\nServer: sluice\r\nDate: {}\r\n{}Content-Length: {}\r\n\r\n{}", response.status, reason, shared.date,
                     extra, body.size(), body);
}

// What the reader and the writer of an HTTP/2 connection share. Cancelling a timer wakes the one that waits for it.
struct Http2Link {
  explicit Http2Link(const asio::any_io_executor& executor) : writer_wake(executor), reader_wake(executor) {}
  asio::steady_timer writer_wake;
  asio::steady_timer reader_wake;
  std::unique_ptr<Http2Connection> connection;
  bool reader_ended = false;
  bool writer_ended = false;
};

class Session {
 public:
  Session(tcp::socket socket, Shared& shared) : shared_(shared), stream_(std::move(socket), shared.tls.get()), buffer_(kBufferBytesMax) {}

  asio::awaitable<void> run() {
    if (stream_.tls() != nullptr) {
      stream_.tcp().expires_after(shared_.options.timeout);
      const auto [error] = co_await stream_.tls()->async_handshake(asio::ssl::stream_base::server, kTuple);
      if (error) {
        co_await discard();  // lets the client read the alert
        co_return;
      }
    }
    if (shared_.handler.open_http2) {
      const bool has_started = co_await read_at_least(kHttp2Start.size(), shared_.options.timeout);
      if (!has_started) co_return;
      if (buffered().starts_with(kHttp2Start)) {
        co_await serve_http2();
        co_return;
      }
    }
    co_await serve_requests();
    if (stream_.tls() == nullptr || shared_.stopping) co_return;
    become_idle();
    stream_.tcp().expires_after(kHttpLingerIdleTime);
    co_await stream_.tls()->async_shutdown(kTuple);
  }

  // Ends one that waits for a request; another one ends after its answer.
  void end_if_idle() {
    if (shared_.stopping && http2_) {
      http2_->writer_wake.cancel();
    } else if (std::exchange(idle_, false)) {
      stream_.tcp().close();
    }
  }
  [[nodiscard]] bool is_idle() const { return idle_; }
  [[nodiscard]] std::chrono::steady_clock::time_point idle_since() const { return idle_since_; }
  void abort() { stream_.tcp().close(); }

 private:
  using Parser = http::request_parser<http::string_body>;
  // Shared with whoever answers, who may come after the time-out.
  struct Pending {
    explicit Pending(const asio::any_io_executor& executor) : timer(executor) {}
    asio::steady_timer timer;
    std::optional<HttpAnswer> answer;
  };

  void become_idle() {
    idle_ = stream_.tcp().socket().is_open();
    idle_since_ = std::chrono::steady_clock::now();
  }

  [[nodiscard]] std::string_view buffered() const { return {static_cast<const char*>(buffer_.data().data()), buffer_.size()}; }

  // A timeout of zero waits without limit.
  asio::awaitable<bool> read_at_least(std::size_t count, std::chrono::milliseconds timeout) {
    timeout.count() > 0 ? stream_.tcp().expires_after(timeout) : stream_.tcp().expires_never();
    const auto [error, bytes] = co_await asio::async_read(stream_, buffer_.prepare(kHeadBytesMax), asio::transfer_at_least(count), kTuple);
    buffer_.commit(bytes);
    co_return !error;
  }

  // An idle connection stays open until another needs its place, because gRPC clients keep theirs.
  asio::awaitable<void> serve_http2() {
    const auto link = http2_ = std::make_shared<Http2Link>(stream_.get_executor());
    const auto defer = [weak = std::weak_ptr(link), executor = stream_.get_executor()](std::function<void()> task) {
      asio::post(executor, [weak, task = std::move(task)] {
        const auto alive = weak.lock();
        if (!alive) return;
        task();
        alive->writer_wake.cancel();
      });
    };
    link->connection = shared_.handler.open_http2(shared_.options, shared_.handler, defer);
    link->reader_wake.expires_at(asio::steady_timer::time_point::max());
    beast::error_code ignored;
    std::ignore = stream_.tcp().socket().set_option(tcp::no_delay(true), ignored);
    asio::co_spawn(stream_.get_executor(), read_http2(*link), [link](const std::exception_ptr&) {
      link->reader_ended = true;
      link->writer_wake.cancel();
    });
    try {
      co_await write_http2(*link);
    } catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the connection ends, but the reader must end first
    }
    link->writer_ended = true;
    http2_.reset();
    link->reader_wake.cancel();
    // Closing a socket with unread bytes resets it, which can cost the client its last response.
    std::ignore = stream_.tcp().socket().shutdown(tcp::socket::shutdown_send, ignored);
    while (!link->reader_ended) {
      link->writer_wake.expires_after(kHttp2Tick);
      co_await link->writer_wake.async_wait(kTuple);
      abort();
    }
  }

  // Reads only after the output has left, so a client that does not read cannot make it grow.
  asio::awaitable<void> read_http2(Http2Link& link) {
    for (bool has_bytes = true; has_bytes;) {
      if (!link.writer_ended) {
        link.connection->receive(buffered());
        idle_ = idle_ && link.connection->is_idle();
        link.writer_wake.cancel();
        co_await link.reader_wake.async_wait(kTuple);
      }
      buffer_.clear();
      has_bytes = co_await read_at_least(1, std::chrono::milliseconds::zero());
    }
  }

  asio::awaitable<void> write_http2(Http2Link& link) {
    while (!link.reader_ended) {
      const std::string output = link.connection->output();
      if (!output.empty()) {
        stream_.tcp().expires_after(shared_.options.timeout);
        const auto [error, bytes] = co_await asio::async_write(stream_, asio::buffer(output), kTuple);
        if (error) co_return;
        continue;
      }
      if (link.connection->is_finished() || (shared_.stopping && link.connection->is_idle())) co_return;
      if (!idle_ && link.connection->is_idle()) become_idle();
      link.reader_wake.cancel();
      link.writer_wake.expires_after(kHttp2Tick);
      co_await link.writer_wake.async_wait(kTuple);
    }
  }

  asio::awaitable<void> serve_requests() {
    bool go_on = true;
    while (go_on && !shared_.stopping) {
      Parser parser;
      parser.header_limit(kHeadBytesMax);
      parser.body_limit(shared_.options.max_body);
      become_idle();
      stream_.tcp().expires_after(shared_.options.timeout);
      const auto [error, bytes] = co_await http::async_read_header(stream_, buffer_, parser, kTuple);
      if (!std::exchange(idle_, false)) co_return;  // evicted, so the request could not be answered
      content_type_ = std::string_view(parser.get()[http::field::content_type]);
      if (error) {
        co_await refuse_unread(error);
        co_return;
      }
      go_on = co_await exchange(parser);
    }
  }

  // One request whose head has been read. Answers false if the connection is to be closed.
  asio::awaitable<bool> exchange(Parser& parser) {
    const bool is_head = parser.get().method() == http::verb::head;
    HttpRequestHead head(parser.get().target(), parser.get().version());
    for (const auto& field : parser.get()) head.add_header(field.name_string(), field.value());
    if (const auto invalid = head.rejection()) {
      HttpAnswer rejection = {invalid->status, invalid->reason};
      if (co_await write(std::move(rejection), false, is_head)) co_await discard();
      co_return false;
    }
    // Such a body would be read as none, and "stored" be said of nothing.
    const bool is_unmeasured = !is_head && !parser.content_length() && !parser.chunked();
    const bool has_body = is_unmeasured || parser.content_length().value_or(0) > 0 || parser.chunked();
    HttpPost post = head_of(parser, head);
    post.is_head = is_head;
    HttpAnswer answer = {405, "method not allowed; use POST"};
    if (is_head || parser.get().method() == http::verb::post) answer = shared_.handler.admit(post);
    if (answer.status == 200 && is_unmeasured) answer = {411, "the request needs Content-Length or Transfer-Encoding: chunked"};
    if (answer.status != 200 || is_head) {
      const bool keep = parser.keep_alive() && !has_body;
      const bool written = co_await write(std::move(answer), keep, is_head);
      if (written && has_body) co_await discard();
      co_return written&& keep;
    }
    if (has_body) {
      const beast::error_code error = co_await read_body(parser);
      if (error) co_await refuse_unread(error);
      if (error) co_return false;
      post.body = std::move(parser.get().body());
    }
    answer = co_await answer_of(std::move(post));
    const bool keep = parser.keep_alive() && !shared_.stopping;
    const bool written = co_await write(std::move(answer), keep, false);
    co_return written&& keep;
  }

  static HttpPost head_of(const Parser& parser, const HttpRequestHead& head) {
    HttpPost post;
    post.path = head.target().substr(0, head.target().find('?'));
    if (post.path.size() < head.target().size()) post.query = head.target().substr(post.path.size() + 1);
    post.content_codings = head.content_codings();
    for (const auto& field : parser.get()) {
      post.headers.emplace_back(std::string(field.name_string().data(), field.name_string().size()),
                                std::string(field.value().data(), field.value().size()));
    }
    return post;
  }

  asio::awaitable<beast::error_code> read_body(Parser& parser) {
    // A small body arrives with its head.
    if (const auto length = parser.content_length(); length && *length <= buffer_.size()) {
      beast::error_code failure;
      buffer_.consume(parser.put(buffer_.data(), failure));
      if (failure || parser.is_done()) co_return failure;
    }
    stream_.tcp().expires_after(shared_.options.timeout);
    if (parser.get().version() >= 11 && beast::iequals(parser.get()[http::field::expect], "100-continue")) {
      const std::string_view go_ahead = "HTTP/1.1 100 Continue\r\n\r\n";
      const auto [error, bytes] = co_await asio::async_write(stream_, asio::buffer(go_ahead), kTuple);
      if (error) co_return error;
    }
    const auto [error, bytes] = co_await http::async_read(stream_, buffer_, parser, kTuple);
    co_return error;
  }

  asio::awaitable<HttpAnswer> answer_of(HttpPost post) {
    const auto pending = std::make_shared<Pending>(stream_.get_executor());
    pending->timer.expires_after(shared_.options.timeout);
    shared_.handler.take(std::move(post), [pending](HttpAnswer answer) {
      // Runs after this coroutine waits, also if the answer is here already.
      asio::post(pending->timer.get_executor(), [pending, answer = std::move(answer)]() mutable {
        if (!pending->answer) pending->answer = std::move(answer);
        pending->timer.cancel();
      });
    });
    co_await pending->timer.async_wait(kTuple);
    if (pending->answer) co_return *std::move(pending->answer);
    co_return HttpAnswer{503, "timed out while storing the records; retry the request, which may create duplicates"};
  }

  // Saves a timer and a trip through the event loop. Returns the bytes sent; the write of the rest reports an error.
  std::size_t send_without_waiting(std::string_view text) {
    if (stream_.tls() != nullptr) return 0;
    const ssize_t sent = ::send(stream_.tcp().socket().native_handle(), text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent > 0 ? static_cast<std::size_t>(sent) : 0;
  }

  asio::awaitable<bool> write(HttpAnswer answer, bool keep_alive, bool head_only) {
    // One buffer makes one TLS record.
    const std::string text =
        format_response(shared_, respond(shared_.options, shared_.handler, content_type_, answer), keep_alive, head_only);
    const std::size_t sent = send_without_waiting(text);
    if (sent == text.size()) co_return true;
    stream_.tcp().expires_after(shared_.options.timeout);
    const auto [error, bytes] = co_await asio::async_write(stream_, asio::buffer(text) + sent, kTuple);
    co_return !error;
  }

  // A request that is malformed or too long, as far as the sender can be told.
  asio::awaitable<void> refuse_unread(beast::error_code error) {
    HttpAnswer answer = {400, "malformed HTTP request: " + error.message()};
    if (error == http::error::body_limit) answer = {413, fmt::format("the body exceeds max_body ({} bytes)", shared_.options.max_body)};
    if (error == http::error::header_limit) answer = {431, fmt::format("the headers exceed {} bytes", kHeadBytesMax)};
    const bool is_over = error == http::error::end_of_stream || error == http::error::partial_message;
    if (is_over || error.category() != http::make_error_code(http::error::bad_method).category()) co_return;
    if (co_await write(std::move(answer), false, false)) co_await discard();
  }

  asio::awaitable<void> discard() {
    beast::error_code ignored;
    std::ignore = stream_.tcp().socket().shutdown(tcp::socket::shutdown_send, ignored);
    become_idle();
    const auto deadline = std::chrono::steady_clock::now() + kHttpLingerTime;
    std::array<char, 16'384> sink;
    for (std::uint64_t taken = 0; taken < kHttpLingerBytes && std::chrono::steady_clock::now() < deadline;) {
      stream_.tcp().expires_after(kHttpLingerIdleTime);
      const auto [error, bytes] = co_await stream_.tcp().async_read_some(asio::buffer(sink), kTuple);
      if (error) co_return;
      taken += bytes;
    }
  }

  Shared& shared_;
  ConnectionStream stream_;
  beast::flat_buffer buffer_;
  std::shared_ptr<Http2Link> http2_;  // while its writer runs
  std::string content_type_;          // of the current request
  bool idle_ = true;
  std::chrono::steady_clock::time_point idle_since_ = std::chrono::steady_clock::now();
};

}  // namespace

std::vector<std::string_view> HttpPost::values_of(std::string_view name) const {
  std::vector<std::string_view> values;
  for (const auto& [header, value] : headers) {
    if (header.size() == name.size() && strncasecmp(header.data(), name.data(), name.size()) == 0) values.emplace_back(value);
  }
  return values;
}

HttpResponse respond(const ListenerOptions& options, const ListenerHandler& handler, std::string_view content_type,
                     const HttpAnswer& answer) {
  handler.answers(answer);
  std::optional<HttpResponse> response = handler.render ? handler.render(content_type, answer) : std::nullopt;
  if (!response)
    response = {.status = answer.status, .headers = {{"Content-Type", "text/plain; charset=utf-8"}}, .body = answer.text + '\n'};
  if (response->status == 405) response->headers.emplace_back("Allow", "POST, HEAD");
  if (response->status == 415) response->headers.emplace_back("Accept-Encoding", "gzip");
  if (response->status == 503) response->headers.emplace_back("Retry-After", std::to_string(options.retry_after.count()));
  return *std::move(response);
}

bool is_same_secret(std::string_view given, std::string_view secret) {
  return given.size() == secret.size() && CRYPTO_memcmp(given.data(), secret.data(), secret.size()) == 0;
}

bool is_ip_address(const std::string& text) {
  beast::error_code error;
  std::ignore = asio::ip::make_address(text, error);
  return !error;
}

class HttpListener::Impl {
 public:
  Impl(ListenerOptions options, ListenerHandler handler) : shared_{std::move(options), std::move(handler)} {
    listen({asio::ip::make_address(shared_.options.address), shared_.options.port});
    spawn(accept_all());
    thread_ = std::thread([this] { io_.run(); });
  }

  ~Impl() {
    asio::post(io_, [this] {
      shared_.stopping = true;
      beast::error_code ignored;
      std::ignore = acceptor_.close(ignored);
      for (Session& session : sessions_) session.end_if_idle();
      if (sessions_.empty()) return;
      grace_.expires_after(kStopGrace);
      grace_.async_wait([this](beast::error_code) {
        for (Session& session : sessions_) session.abort();
      });
    });
    thread_.join();
  }

  [[nodiscard]] tcp::endpoint endpoint() const { return endpoint_; }
  [[nodiscard]] bool has_tls() const { return shared_.tls != nullptr; }

 private:
  void listen(const tcp::endpoint& at) {
    try {
      acceptor_.open(at.protocol());
      acceptor_.set_option(tcp::acceptor::reuse_address(true));
      acceptor_.bind(at);
      acceptor_.listen(asio::socket_base::max_listen_connections);
      endpoint_ = acceptor_.local_endpoint();
    } catch (const boost::system::system_error& error) {
      const char* hint = error.code() == asio::error::address_in_use
                             ? "another process is using the port; find it with `ss -ltnp`"
                             : "the address must belong to this machine, and ports below 1024 need CAP_NET_BIND_SERVICE";
      throw ConnectorError(shared_.options.listen_code,
                           fmt::format("cannot listen on {} port {}: {}", shared_.options.address, at.port(), error.code().message()),
                           {.hint = hint});
    }
  }

  // Every coroutine lives on io_, whose run returns when the last one has ended. None throws but for want of memory: that connection ends.
  void spawn(asio::awaitable<void> coroutine) {
    asio::co_spawn(io_, std::move(coroutine), [](const std::exception_ptr&) {});
  }

  asio::awaitable<void> accept_all() {
    while (!shared_.stopping) {
      auto [error, socket] = co_await acceptor_.async_accept(kTuple);
      if (shared_.stopping) co_return;
      if (error) {
        asio::steady_timer pause(io_, kAcceptPause);
        co_await pause.async_wait(kTuple);
      } else if (sessions_.size() < shared_.options.max_connections || end_an_idle_one()) {
        spawn(serve(std::move(socket)));
      }
    }
  }

  // Who says nothing makes room for who may have something to say.
  bool end_an_idle_one() {
    const auto idle = std::ranges::min_element(sessions_, {}, [](const Session& s) { return std::pair(!s.is_idle(), s.idle_since()); });
    if (idle == sessions_.end() || !idle->is_idle()) return false;
    idle->end_if_idle();
    return true;
  }

  // A session is in the list for as long as it runs.
  struct Visit {
    Impl& listener;
    std::list<Session>::iterator session;
    ~Visit() {
      listener.sessions_.erase(session);
      if (listener.shared_.stopping && listener.sessions_.empty()) listener.grace_.cancel();
    }
  };
  asio::awaitable<void> serve(tcp::socket socket) {
    const Visit visit{*this, sessions_.emplace(sessions_.end(), std::move(socket), shared_)};
    co_await visit.session->run();
  }

  Shared shared_;
  std::list<Session> sessions_;
  asio::io_context io_{1};
  tcp::acceptor acceptor_{io_};
  asio::steady_timer grace_{io_};
  tcp::endpoint endpoint_;
  std::thread thread_;
};

HttpListener::HttpListener(ListenerOptions options, ListenerHandler handler)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(handler))) {}

HttpListener::~HttpListener() = default;

std::string HttpListener::url() const {
  std::ostringstream text;
  text << (impl_->has_tls() ? "https://" : "http://") << impl_->endpoint();
  return text.str();
}

bool HttpListener::is_loopback() const {
  return impl_->endpoint().address().is_loopback();
}

}  // namespace sluice::http_server
