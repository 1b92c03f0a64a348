// SPDX-License-Identifier: Apache-2.0
#include "api_client.hpp"

#include <array>
#include <charconv>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::http_source {
namespace {

// RFC 6749, sections 2.3.1 and 4.4.2. The API's own headers are not sent to the token endpoint.
HttpResult request_token(const Settings& settings, const Context& context) {
  const OauthSettings& oauth = settings.oauth2;
  HttpServiceSettings endpoint = settings;
  endpoint.headers.clear();
  std::string form = "?grant_type=client_credentials";
  for (const auto& [name, value] : oauth.parameters) append_query_parameter(form, name, value);
  if (oauth.credentials_in_body) {
    append_query_parameter(form, "client_id", oauth.client_id);
    append_query_parameter(form, "client_secret", oauth.client_secret.reveal());
  } else {
    endpoint.username = url_encode(oauth.client_id);
    endpoint.password = Secret(url_encode(oauth.client_secret.reveal()));
  }
  const std::array<HttpHeader, 2> headers{{{"Content-Type", "application/x-www-form-urlencoded"}, {"Accept", "application/json"}}};
  HttpService service(endpoint, context.stop());
  const HttpResult& response = service.send({.method = "POST", .url = oauth.token_url, .headers = headers, .body = form.substr(1)});
  if (response.status / 100 != 2) throw_http_error(response, "check the oauth2 settings");
  return response;
}

}  // namespace

ApiClient::ApiClient(const Settings& settings, const Context& context)
    : settings_(settings), context_(context), service_(settings, context.stop(), settings.max_response_size) {
  service_.authorize("Bearer", settings.bearer_token);
}

void ApiClient::renew_token() {
  renew_at_ns_ = 0;
  const std::uint64_t requested_ns = context_.monotonic_ns();
  JsonDocument document;
  JsonValue grant;
  try {
    grant = document.parse(request_token(settings_, context_).body);
  } catch (const OutcomeError& error) {
    context_.throw_if_cancelled();
    const Outcome& cause = error.outcome();
    throw ConnectorError("http.oauth", "cannot get an OAuth2 token: " + cause.text,
                         {.hint = cause.hint, .http_status = cause.http_status, .retry_after = cause.retry_after});
  }
  const Secret token{std::string(grant["access_token"].text())};
  if (token.empty()) throw ConnectorError("http.oauth", "the token response has no access_token", {.hint = "check oauth2.token_url"});
  service_.authorize("Bearer", token);
  std::uint32_t seconds = 3600;  // stays if expires_in is missing or invalid
  const std::string_view lifetime = grant["expires_in"].text();
  std::from_chars(lifetime.data(), lifetime.data() + lifetime.size(), seconds);
  renew_at_ns_ = time_after_ns(requested_ns, Duration{900} * seconds);
}

const HttpResult& ApiClient::get(std::string_view url, std::string_view etag) {
  std::vector<HttpHeader> headers{{"Accept-Encoding", "gzip"}};
  if (settings_.format == BodyFormat::kJson) headers.push_back({"Accept", "application/json, */*;q=0.5"});
  if (!etag.empty()) headers.push_back({"If-None-Match", etag});
  const bool oauth = !settings_.oauth2.token_url.empty();
  const bool expired = oauth && context_.monotonic_ns() >= renew_at_ns_;
  if (expired) renew_token();
  const HttpResult* response = &service_.send({.url = url, .headers = headers});
  if (response->status == 401 && oauth && !expired) {
    renew_token();
    response = &service_.send({.url = url, .headers = headers});
  }
  if (response->status / 100 != 2 && (response->status != 304 || etag.empty())) throw_http_error(*response);
  return *response;
}

}  // namespace sluice::http_source
