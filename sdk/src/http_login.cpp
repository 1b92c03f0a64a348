// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/login.hpp>

#include <array>
#include <charconv>
#include <chrono>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>

namespace sluice {
namespace {

// RFC 6749, sections 2.3.1 and 4.4.2.
std::string fetch_token_response(const OauthSettings& oauth, const HttpSettings& http, std::stop_token stop) {
  HttpServiceSettings endpoint{http};
  std::string form = "?grant_type=client_credentials";
  if (!oauth.scope.empty()) append_query_parameter(form, "scope", oauth.scope);
  for (const auto& [name, value] : oauth.parameters) append_query_parameter(form, name, value);
  if (oauth.credentials_in_body) {
    append_query_parameter(form, "client_id", oauth.client_id);
    append_query_parameter(form, "client_secret", oauth.client_secret.reveal());
  } else {
    endpoint.username = url_encode(oauth.client_id);
    endpoint.password = Secret(url_encode(oauth.client_secret.reveal()));
  }
  const std::array<HttpHeader, 2> headers{{{"Content-Type", "application/x-www-form-urlencoded"}, {"Accept", "application/json"}}};
  HttpService service(endpoint, std::move(stop));
  const HttpResult& response = service.send({.method = "POST", .url = oauth.token_url, .headers = headers, .body = form.substr(1)});
  if (response.status / 100 != 2) throw_http_error(response, "check the oauth2 settings");
  return response.body;
}

Secret bearer_authorization(const Secret& token) {
  return Secret(std::string("Bearer ").append(token.reveal()));
}

}  // namespace

void OauthSettings::bind(Binding<OauthSettings>& b) {
  constexpr Length kName{.min = 0, .max = 1024};
  b.optional("token_url", &OauthSettings::token_url, "", kName, "Token endpoint for the client credentials grant.");
  b.optional("client_id", &OauthSettings::client_id, "", kName, "Client ID.");
  b.optional("client_secret", &OauthSettings::client_secret, Secret(), {.min = 0, .max = 16'384}, "Client secret.");
  b.optional("scope", &OauthSettings::scope, "", kName, "Scopes to request, separated by spaces.");
  b.optional("parameters", &OauthSettings::parameters, {}, {.min = 0, .max = 16}, "Extra form fields, such as `audience`.");
  b.optional("credentials_in_body", &OauthSettings::credentials_in_body, false,
             "Send the ID and secret as form fields instead of basic authentication.");
}

void OauthSettings::validate() const {
  if (token_url.empty() != client_id.empty() || token_url.empty() != client_secret.empty()) {
    throw ConfigError("", "oauth2 needs token_url, client_id and client_secret");
  }
  if (!scope.empty() && parameters.contains("scope")) throw ConfigError("/scope", "set either scope or parameters.scope");
  if (is_used()) validate_http_url("/token_url", token_url);
}

OauthGrant request_oauth_token(const OauthSettings& oauth, const HttpSettings& http, std::stop_token stop) {
  JsonDocument document;
  JsonValue grant;
  try {
    grant = document.parse(fetch_token_response(oauth, http, std::move(stop)));
  } catch (const OutcomeError& error) {
    const Outcome& cause = error.outcome();
    if (cause.outcome_class == OutcomeClass::kCancelled) throw;
    throw ConnectorError("http.oauth", "cannot get an OAuth2 token: " + cause.text,
                         {.hint = cause.hint, .http_status = cause.http_status, .retry_after = cause.retry_after});
  }
  const std::string_view token = grant["access_token"].text();
  if (token.empty() || token.find_first_of("\r\n") != std::string_view::npos) {
    throw ConnectorError("http.oauth", "the token response has no access_token", {.hint = "check oauth2.token_url"});
  }
  std::uint32_t seconds = 3600;  // stays if expires_in is missing or invalid
  const std::string_view lifetime = grant["expires_in"].text();
  std::from_chars(lifetime.data(), lifetime.data() + lifetime.size(), seconds);
  return {Secret(std::string(token)), std::chrono::seconds(seconds)};
}

void HttpLoginSettings::validate_login() const {
  validate_credentials("token", token);
  if (!oauth2.is_used()) return;
  if (!token.empty()) throw ConfigError("/oauth2", "set either oauth2 or token");
  validate_credentials("oauth2", oauth2.client_secret);
}

HttpLogin::HttpLogin(const HttpLoginSettings& settings, const Context& context) : settings_(settings), context_(context) {
  if (!settings.token.empty()) authorization_ = bearer_authorization(settings.token);
  if (settings.username.empty()) return;
  authorization_ = Secret("Basic " + base64_encode((settings.username + ':').append(settings.password.reveal())));
}

const Secret& HttpLogin::authorization() {
  const std::uint64_t now_ns = context_.monotonic_ns();
  if (!settings_.oauth2.is_used() || now_ns < renew_at_ns_) return authorization_;
  const OauthGrant grant = request_oauth_token(settings_.oauth2, settings_, context_.stop());
  authorization_ = bearer_authorization(grant.token);
  renew_at_ns_ = time_after_ns(now_ns, grant.lifetime * 9 / 10);
  return authorization_;
}

bool HttpLogin::discard_token() {
  renew_at_ns_ = 0;
  return settings_.oauth2.is_used();
}

}  // namespace sluice
