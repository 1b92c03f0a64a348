// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/client.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>
#include <utility>

#include <curl/curl.h>
#include <fmt/format.h>
#include <boost/url.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/config/judges.hpp"

namespace sluice::http {

namespace {

bool is_local(const Endpoint& endpoint) {
  return !endpoint.socket.empty() || endpoint.host == "::1" || config::is_loopback(endpoint.host);
}

// One libcurl transfer. The endpoint and the call must outlive it.
class Transfer {
 public:
  Transfer(const Endpoint& endpoint, const Call& request) : endpoint_(endpoint), request_(request) {}

  Result<Response> run() {
    if (!curl_) return fail(sluice::Errc::kInternal, "cannot initialize libcurl");
    set_connection_options();
    set_request_options();
    Response response;
    set(CURLOPT_WRITEFUNCTION, append_body);
    set(CURLOPT_WRITEDATA, &response.body);
    bool headers_complete = false;
    set(CURLOPT_HEADERFUNCTION, track_headers);
    set(CURLOPT_HEADERDATA, &headers_complete);
    set(CURLOPT_ERRORBUFFER, error_text_.data());
    if (const CURLcode code = curl_easy_perform(curl_.get()); code != CURLE_OK) return fail(error_of(code));
    // libcurl 7.88 reports this as a complete response with an empty body.
    if (!headers_complete) return fail(protocol_error("the connection closed before the end of the response headers"));
    response.status = static_cast<unsigned>(info(CURLINFO_RESPONSE_CODE));
    for (curl_header* header = nullptr; (header = curl_easy_nextheader(curl_.get(), CURLH_HEADER, -1, header)) != nullptr;) {
      response.headers.emplace_back(header->name, header->value);
    }
    response.content_type = response.header("Content-Type").value_or("");
    return response;
  }

 private:
  static std::size_t append_body(char* data, std::size_t /*one*/, std::size_t size, void* target) {
    auto* body = static_cast<std::string*>(target);
    if (body->size() + size > kAnswerBytesMax) return 0;
    body->append(data, size);
    return size;
  }

  static std::size_t track_headers(char* data, std::size_t /*one*/, std::size_t size, void* complete) {
    const std::string_view line(data, size);
    if (line.starts_with("HTTP/")) *static_cast<bool*>(complete) = false;  // the final response may follow a 1xx one
    if (line == "\r\n" || line == "\n") *static_cast<bool*>(complete) = true;
    return size;
  }

  template <typename Value>
  void set(CURLoption option, Value value) {
    curl_easy_setopt(curl_.get(), option, value);
  }

  long info(CURLINFO what) {
    long value = 0;
    curl_easy_getinfo(curl_.get(), what, &value);
    return value;
  }

  void add_header(const std::string& line) { headers_.reset(curl_slist_append(headers_.release(), line.c_str())); }

  void set_connection_options() {
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT, long{kConnectTimeout.count()});
    set(CURLOPT_TIMEOUT_MS, long{request_.timeout.count()});
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    if (!endpoint_.socket.empty()) set(CURLOPT_UNIX_SOCKET_PATH, endpoint_.socket.c_str());
    if (!endpoint_.tls || is_local(endpoint_)) set(CURLOPT_PROXY, "");
    if (endpoint_.ca_file.empty()) return;
    set(CURLOPT_CAINFO, endpoint_.ca_file.c_str());
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }

  void set_request_options() {
    set(CURLOPT_URL, ((endpoint_.socket.empty() ? to_string(endpoint_) : "http://localhost") + request_.target).c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_USERAGENT, "sluice");
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    add_header("Connection: close");
    // Without TLS the daemon listens on loopback, whatever address leads there.
    if (!endpoint_.tls) add_header("Host: localhost");
    if (!endpoint_.api_key.empty()) add_header("Authorization: Bearer " + endpoint_.api_key);
    if (request_.method != "GET") {
      add_header("Content-Type: " + request_.content_type);
      add_header("X-Sluice-Request: cli");
      set(CURLOPT_UPLOAD_BUFFERSIZE, 1L << 20);
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.data());
    }
    set(CURLOPT_HTTPHEADER, headers_.get());
  }

  [[nodiscard]] Error protocol_error(std::string_view reason) const {
    return Error(Errc::kProtocol, fmt::format("{} {} at {}: {}", request_.method, request_.target, to_string(endpoint_), reason));
  }

  Error error_of(CURLcode code) {
    const std::string peer = to_string(endpoint_);
    const std::string reason = error_text_[0] != '\0' ? error_text_.data() : curl_easy_strerror(code);
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return Error(Errc::kUntrustedServer, fmt::format("cannot verify the certificate of {}: {}", peer, reason));
    }
    if (info(CURLINFO_REQUEST_SIZE) > 0 || code == CURLE_SEND_ERROR || code == CURLE_SSL_CONNECT_ERROR) return protocol_error(reason);
    const auto cause = static_cast<int>(info(CURLINFO_OS_ERRNO));
    if (cause == EACCES) return errno_error(cause, fmt::format("cannot connect to {}", peer));
    return Error(Errc::kNoDaemon,
                 fmt::format("cannot connect to the daemon at {}: {}", peer, cause != 0 ? std::generic_category().message(cause) : reason));
  }

  const Endpoint& endpoint_;
  const Call& request_;
  std::array<char, CURL_ERROR_SIZE> error_text_{};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_{nullptr, curl_slist_free_all};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace

std::string to_string(const Endpoint& endpoint) {
  if (!endpoint.socket.empty()) return "unix:" + endpoint.socket.string();
  const std::string host = endpoint.host.contains(':') ? "[" + endpoint.host + "]" : endpoint.host;
  return fmt::format("{}://{}:{}", endpoint.tls ? "https" : "http", host, endpoint.port);
}

Result<Endpoint> parse_endpoint(std::string_view url) {
  if (url.starts_with("unix:")) {
    std::string_view path = url.substr(5);
    while (path.starts_with("//")) path.remove_prefix(1);
    if (path.empty()) return fail(sluice::Errc::kInvalidArgument, "unix: needs the path of a socket after it");
    return Endpoint{.host = {}, .port = 0, .socket = std::filesystem::path(path)};
  }
  if (url.contains('@')) return fail(sluice::Errc::kInvalidArgument, "the server URL must not contain credentials; use --api-key-file");
  const auto parsed = boost::urls::parse_uri({url.data(), url.size()});
  const bool tls = parsed.has_value() && parsed->scheme() == "https";
  const bool plain = parsed.has_value() && parsed->scheme() == "http" && parsed->has_port();
  if (!(tls || plain) || parsed->encoded_host().empty() || url.contains('%') ||
      (parsed->encoded_path() != "" && parsed->encoded_path() != "/")) {
    return fail(sluice::Errc::kInvalidArgument, fmt::format("'{}' is not http://HOST:PORT, https://HOST[:PORT] or unix:/PATH", url));
  }
  return Endpoint{.host = std::string(parsed->host_address()),
                  .port = parsed->has_port() ? parsed->port_number() : std::uint16_t{443},
                  .socket = {},
                  .tls = tls};
}

Result<Response> call(const Endpoint& endpoint, const Call& request) {
  if (endpoint.socket.string().size() > config::kSocketPathBytesMax) {
    return fail(Errc::kNoDaemon, fmt::format("{} is too long for a Unix socket", endpoint.socket.string()));
  }
  if (!endpoint.api_key.empty() && !endpoint.tls && !is_local(endpoint)) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("refusing to send the API key unencrypted to {}; use https://", to_string(endpoint)));
  }
  if (!std::ranges::all_of(endpoint.api_key, [](char c) { return c > ' ' && c <= '~'; })) {
    return fail(sluice::Errc::kInvalidArgument, "the API key must be one line of printable ASCII without spaces");
  }
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (kInitialized != CURLE_OK) return fail(sluice::Errc::kInternal, curl_easy_strerror(kInitialized));
  return Transfer(endpoint, request).run();
}

std::string encode_component(std::string_view text) {
  return boost::urls::encode({text.data(), text.size()}, boost::urls::unreserved_chars);
}

}  // namespace sluice::http
