// SPDX-License-Identifier: Apache-2.0
// HTTP requests, cancellable at any moment, also in name resolution, and bounded in time, memory and number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/duration.hpp>
#include <sluice/outcome.hpp>
#include <sluice/outcome_class.hpp>
#include <sluice/secret.hpp>
#include <sluice/size.hpp>

namespace sluice {

struct HttpOptions {
  Duration connect_timeout{10'000};  // name, TCP and TLS together
  Duration total_timeout{30'000};    // of the whole request; > 0
  Size max_body = 1 * kMiB;          // of an answer; the rest is dropped
  std::string ca_file = {};          // PEM, trusted instead of the system's CAs. Certificates and names are always verified.
  std::string user_agent = "sluice";
  std::string cert_file = {};  // PEM client certificate chain; empty = none
  std::string key_file = {};   // its private key; empty = it is in cert_file
  Secret key_password = {};
  Secret proxy = {};                    // URL, possibly with credentials; empty = connect directly
  std::string proxy_ca_file = {};       // as ca_file, for an https:// proxy
  bool proxy_from_environment = false;  // follow http_proxy, https_proxy, all_proxy and no_proxy instead of `proxy`
  std::string unix_socket = {};         // connect to this path instead of the URL's host
  bool decompress = false;              // ask for a compressed response; max_body limits the decompressed size
  Size upload_buffer = 64 * kKiB;       // bytes per write to the socket
};

// A view: everything must live until the request has ended.
struct HttpHeader {
  std::string_view name;
  std::string_view value;  // may be a secret; it is never logged nor put into an error's text
};
struct HttpRequest {
  std::string_view method = "GET";
  std::string_view url;  // http or https
  std::span<const HttpHeader> headers = {};
  std::string_view body = {};
  std::uint64_t deadline_ns = UINT64_MAX;  // on the steady clock: Context::deadline_ns; the earlier of it and total_timeout counts
  // False if the caller needs only the status: a response that breaks off after its headers is then kAnswered, with body_cut.
  bool needs_response_body = true;
  bool literal_path = false;  // send "." and ".." segments instead of resolving them
  // HTTP/2 instead of HTTP/1.1, with prior knowledge if there is no TLS. The response's trailers count as headers.
  bool http2 = false;
};

enum class HttpEnd : std::uint8_t {
  kAnswered,            // `status` is what the server said; the body may be cut
  kNotSent,             // no byte of the request left: refused, unreachable, DNS, TLS, timed out while connecting, not a URL
  kBrokenWhileSending,  // reset or timed out before the whole request had left
  kBrokenAfterSending,  // reset or timed out afterwards: it may have taken effect
  kCancelled,
};

// Why a request got no response.
enum class HttpFault : std::uint8_t {
  kNone,
  kUnreachable,      // there was no connection
  kUntrustedServer,  // the server's certificate could not be verified
  kBroken,           // the TLS handshake, the request or the response failed or timed out
};

struct HttpResult {
  HttpEnd end = HttpEnd::kNotSent;
  int status = 0;
  std::string body;
  bool body_cut = false;          // longer than max_body, or see needs_response_body
  Duration retry_after{0};        // the answer's Retry-After; 0 = no hint
  std::string problem;            // why there was no answer, for a person; without the URL
  std::string hint;               // what to do about it
  bool resent = false;            // a kept connection broke, and the request was sent again on a new one
  std::string header_lines = {};  // of the final response, as received; may hold secrets
  HttpFault fault = HttpFault::kNone;
  int os_error = 0;          // errno of a failed connect
  std::string summary = {};  // `problem` without details such as the host, for a URL that is secret

  // Names and values of the response headers, in order.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> headers() const;
  // The value of a response header, in any case, or "". Repeated headers are joined with ", ".
  [[nodiscard]] std::string header(std::string_view name) const;
};

// Header names compare without regard to case.
[[nodiscard]] bool is_same_http_header(std::string_view name, std::string_view other);

struct HttpFinished {
  std::size_t tag;           // as given to start
  const HttpResult& result;  // until the next call
};

inline constexpr std::size_t kHttpRequestsMax = 64;  // at once, of one HttpClient

// What the result means for what was sent: nothing for 2xx. `idempotent`: sending it again does no harm.
[[nodiscard]] std::optional<Outcome> http_outcome(const HttpResult& result, bool idempotent);

// Over libcurl's multi interface; connections are kept and used again. Redirects are not followed. Belongs to one [worker] at a time;
// the stop token may be requested by any thread and ends the running and every later request at once with kCancelled.
//
// A kept connection that the server has closed meanwhile is noticed at the next request, which libcurl then sends again on a new one:
// without an idempotency key a server that answers nothing before it closes may thus see a request twice.
class HttpClient {
 public:
  // Throws ConnectorError if libcurl cannot be set up.
  HttpClient(HttpOptions options, std::stop_token stop);
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;
  ~HttpClient();

  // One request. No other is under way. Never throws for what the network or the server does. The result is valid until the next call.
  [[nodiscard]] const HttpResult& perform(const HttpRequest& request);

  // Several at once, at most kHttpRequestsMax: start() does not wait, next() waits for whichever ends first.
  void start(const HttpRequest& request, std::size_t tag);
  [[nodiscard]] HttpFinished next();
  // Advances the started requests for at most `time`. Returns true as soon as next() would not wait.
  [[nodiscard]] bool wait_for(Duration time);
  // Started, and not yet answered by next().
  [[nodiscard]] std::size_t in_flight() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// Sends one request over a connection of its own, so the request is never sent twice. Reports every failure in the result. [any thread]
[[nodiscard]] HttpResult http_perform_once(HttpOptions options, const HttpRequest& request, std::stop_token stop = {});

}  // namespace sluice
