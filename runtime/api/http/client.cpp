// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/client.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/url.hpp>
#include <sluice/http_client.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/config/judges.hpp"

namespace sluice::http {

namespace {

bool is_local(const Endpoint& endpoint) {
  return !endpoint.socket.empty() || endpoint.host == "::1" || config::is_loopback(endpoint.host);
}

HttpResult send_call(const Endpoint& endpoint, const Call& request) {
  const std::string url = (endpoint.socket.empty() ? to_string(endpoint) : "http://localhost") + request.target;
  const std::string authorization = "Bearer " + endpoint.api_key;
  std::vector<HttpHeader> headers{{"Connection", "close"}};
  // Without TLS the daemon listens on loopback, whatever address leads there.
  if (!endpoint.tls) headers.push_back({"Host", "localhost"});
  if (!endpoint.api_key.empty()) headers.push_back({"Authorization", authorization});
  if (request.method != "GET") headers.insert(headers.end(), {{"Content-Type", request.content_type}, {"X-Sluice-Request", "cli"}});
  return http_perform_once({.connect_timeout = kConnectTimeout,
                            .total_timeout = request.timeout,
                            .max_body = Size{kAnswerBytesMax},
                            .ca_file = endpoint.ca_file.string(),
                            .proxy_from_environment = endpoint.tls && !is_local(endpoint),  // a proxy must never see the API key
                            .unix_socket = endpoint.socket.string(),
                            .upload_buffer = kMiB},
                           {.method = request.method, .url = url, .headers = headers, .body = request.body, .literal_path = true});
}

Error call_error(const std::string& peer, const Call& request, const HttpResult& result) {
  if (result.fault == HttpFault::kUntrustedServer) {
    return Error(Errc::kUntrustedServer, fmt::format("cannot verify the certificate of {}: {}", peer, result.problem));
  }
  if (result.fault != HttpFault::kUnreachable) {
    const std::string reason = result.body_cut ? fmt::format("the response is larger than {} MiB", kAnswerBytesMax >> 20) : result.problem;
    return Error(Errc::kProtocol, fmt::format("{} {} at {}: {}", request.method, request.target, peer, reason));
  }
  if (result.os_error == EACCES) return errno_error(result.os_error, fmt::format("cannot connect to {}", peer));
  return Error(Errc::kNoDaemon, fmt::format("cannot connect to the daemon at {}: {}", peer,
                                            result.os_error != 0 ? std::generic_category().message(result.os_error) : result.problem));
}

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
  HttpResult result = send_call(endpoint, request);
  if (result.end != HttpEnd::kAnswered || result.body_cut) return fail(call_error(to_string(endpoint), request, result));
  return Response{.status = static_cast<unsigned>(result.status),
                  .content_type = result.header("Content-Type"),
                  .body = std::move(result.body),
                  .headers = result.headers()};
}

std::string encode_component(std::string_view text) {
  return boost::urls::encode({text.data(), text.size()}, boost::urls::unreserved_chars);
}

}  // namespace sluice::http
