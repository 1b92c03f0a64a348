// SPDX-License-Identifier: Apache-2.0
// The logins of an HTTP API: basic authentication, a fixed bearer token, or OAuth2 client credentials.
#pragma once

#include <cstdint>
#include <map>
#include <stop_token>
#include <string>

#include <sluice/context.hpp>
#include <sluice/http/service.hpp>

namespace sluice {

// The [oauth2] table.
struct OauthSettings {
  std::string token_url{};
  std::string client_id{};
  Secret client_secret{};
  std::string scope{};
  std::map<std::string, std::string> parameters{};
  bool credentials_in_body = false;

  static void bind(Binding<OauthSettings>& b);
  void validate() const;
  [[nodiscard]] bool is_used() const { return !token_url.empty(); }
};

struct OauthGrant {
  Secret token{};
  Duration lifetime{};
};

// Requests a token with the client credentials grant. Throws CancelledError, or ConnectorError with the code http.oauth. [any thread]
[[nodiscard]] OauthGrant request_oauth_token(const OauthSettings& oauth, const HttpSettings& http, std::stop_token stop);

struct HttpLoginSettings : HttpServiceSettings {
  Secret token{};
  OauthSettings oauth2{};

  // Declares `token` and [oauth2]. Call bind_service too.
  template <typename Config>
  static void bind_login(Binding<Config>& b) {
    b.template optional<Secret>("token", &Config::token, Secret(), {.min = 0, .max = 16'384}, "Fixed bearer token.");
    b.template section<OauthSettings>("oauth2", &Config::oauth2, "OAuth2 client credentials.");
  }
  // Throws ConfigError unless at most one login is configured, and it is complete.
  void validate_login() const;
};

// Supplies the Authorization header, and renews an OAuth2 token before it expires. One thread at a time.
class HttpLogin {
 public:
  // Both must outlive the login.
  HttpLogin(const HttpLoginSettings& settings, const Context& context);

  // The header's value, or empty without a login. Throws as request_oauth_token does.
  [[nodiscard]] const Secret& authorization();
  // Call after a 401 response. Returns true if the next authorization() gets a new token.
  bool discard_token();

 private:
  const HttpLoginSettings& settings_;
  const Context& context_;
  Secret authorization_;
  std::uint64_t renew_at_ns_ = 0;
};

}  // namespace sluice
