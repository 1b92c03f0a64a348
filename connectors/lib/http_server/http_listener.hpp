// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/tls_server.hpp>

#include "http2_connection.hpp"

namespace sluice::http_server {

using HttpFields = std::vector<std::pair<std::string, std::string>>;

inline constexpr std::uint32_t kHeadBytesMax = 64U << 10;

struct HttpPost {
  std::string path;  // without the query
  HttpFields headers;
  std::vector<std::string> content_codings;  // in lower case
  std::string body;
  std::string query{};  // as sent, without the question mark
  bool is_http2 = false;
  bool is_head = false;  // a probe, which is admitted but never taken

  // The values of all headers of this name, in order; upper and lower case are the same.
  [[nodiscard]] std::vector<std::string_view> values_of(std::string_view name) const;
};

struct HttpAnswer {
  unsigned status = 200;
  std::string text;  // one line for a person
};

struct HttpResponse {
  unsigned status = 200;
  HttpFields headers{};
  std::string body{};
  HttpFields trailers{};  // sent only with HTTP/2
};

struct ListenerOptions {
  std::string address;
  std::uint16_t port = 0;  // 0 = any free one
  std::uint64_t max_body = 0;
  std::uint32_t max_connections = 0;
  std::chrono::milliseconds timeout{0};  // for a request to arrive, and then for its answer
  std::chrono::seconds retry_after{0};   // goes with each answer 503
  TlsServerSettings tls{};
  std::string listen_code{};  // of the errors that the constructor throws
  std::string tls_code{};
};

// What an HttpListener asks. Called on its thread, so neither may block.
struct ListenerHandler {
  using Answer = std::function<void(HttpAnswer answer)>;
  // Before the body is read: whether the sender may come in. Anything but 200 is the answer.
  std::function<HttpAnswer(const HttpPost& head)> admit;
  // `answer` may be called by any thread and at any time until the listener is destroyed; only the first call counts, and none after
  // the time-out, when the sender was told 503.
  std::function<void(HttpPost post, Answer answer)> take;
  // Before each answer that is sent, the listener's own among them.
  std::function<void(const HttpAnswer& answer)> answers;
  // Optional: the response to a request with this Content-Type header. By default, and without a result, it is the answer's text.
  std::function<std::optional<HttpResponse>(std::string_view content_type, const HttpAnswer& answer)> render{};
  // Optional: serves a connection that starts with HTTP/2's preface. The options and the handler outlive the result.
  std::function<std::unique_ptr<Http2Connection>(const ListenerOptions&, const ListenerHandler&, Http2Connection::Defer)> open_http2{};
};

// Reports the answer to the handler, and returns its response.
[[nodiscard]] HttpResponse respond(const ListenerOptions& options, const ListenerHandler& handler, std::string_view content_type,
                                   const HttpAnswer& answer);

// Compares in constant time; only the length leaks.
[[nodiscard]] bool is_same_secret(std::string_view given, std::string_view secret);

[[nodiscard]] bool is_ip_address(const std::string& text);

// Takes POST requests on one thread of its own, which also waits for all answers at a time. A HEAD is answered as a POST would be that
// brings nothing, for senders that look first.
class HttpListener {
 public:
  // Listens. The address must pass is_ip_address. Throws ConnectorError.
  HttpListener(ListenerOptions options, ListenerHandler handler);
  HttpListener(const HttpListener&) = delete;
  HttpListener& operator=(const HttpListener&) = delete;
  // Takes no more requests, lets those that have an answer get it for a moment, and joins the thread.
  ~HttpListener();

  [[nodiscard]] std::string url() const;  // for example "http://127.0.0.1:8080"
  [[nodiscard]] bool is_loopback() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::http_server
