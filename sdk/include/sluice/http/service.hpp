// SPDX-License-Identifier: Apache-2.0
// The URL and credentials of an HTTP API, and a client that sends the credentials with every request.
#pragma once

#include <map>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/http/url.hpp>
#include <sluice/http_settings.hpp>
#include <sluice/retry_call.hpp>

namespace sluice {

struct HttpServiceSettings : HttpSettings {
  std::string url{};  // the connector declares this key, with its own description
  std::string username{};
  Secret password{};
  std::map<std::string, Secret> headers{};
  RetryKeys connect{};

  // Declares the credential, timeout, TLS, proxy and [connect] keys. Config derives from this struct.
  template <typename Config>
  static void bind_service(Binding<Config>& b) {
    b.template optional<std::string>("username", &Config::username, "", {.min = 0, .max = 1024}, "User for HTTP basic authentication.");
    b.template optional<Secret>("password", &Config::password, Secret(), {.min = 0, .max = 4096}, "Password of that user.");
    b.template optional<std::map<std::string, Secret>>("headers", &Config::headers, {}, {.min = 0, .max = 64}, "Extra request headers.");
    bind_http(b);
    bind_connect<Config>(b, &Config::connect);
  }
  // Throws ConfigError. `token` is the connector's alternative to basic authentication, and `token_key` names its setting.
  void validate_service(const std::string& token_key = {}, const Secret& token = {}) const;
  // The part of validate_service that concerns the login.
  void validate_credentials(const std::string& token_key, const Secret& token) const;
};

// One thread at a time.
class HttpService {
 public:
  HttpService(const HttpServiceSettings& settings, std::stop_token stop, Size max_response = kMiB);

  // Replaces the Authorization header. An empty token changes nothing.
  void authorize(std::string_view scheme, const Secret& token);
  // Returns a response of any status, valid until the next call. Throws as throw_http_error does if there is none. A configured header
  // overrides the request's header of the same name.
  [[nodiscard]] const HttpResult& send(HttpRequest request);

 private:
  HttpClient client_;
  std::map<std::string, Secret> headers_;
};

// Returns the configured spelling of the header `name`, which matches in any case, or null.
[[nodiscard]] const std::string* find_http_header(const std::map<std::string, Secret>& configured, std::string_view name);
// Returns views of the configured headers, and of each of the `defaults` that they do not override.
[[nodiscard]] std::vector<HttpHeader> merge_http_headers(const std::map<std::string, Secret>& configured,
                                                         std::span<const HttpHeader> defaults);

// Throws CancelledError, or a transient error of scope connector: the daemon retries, and no record is dead-lettered.
[[noreturn]] void throw_http_error(const HttpResult& result, std::string hint = {});

}  // namespace sluice
