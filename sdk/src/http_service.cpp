// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/service.hpp>

#include <utility>

#include <sluice/base64.hpp>

#include "http_outcome.hpp"

namespace sluice {
namespace {

HttpOptions service_options(const HttpSettings& settings, Size max_response) {
  HttpOptions options = settings.http_options();
  options.max_body = max_response;
  return options;
}

}  // namespace

void HttpServiceSettings::validate_service(const std::string& token_key, const Secret& token) const {
  validate_http_url("/url", url);
  if (redact_url(url) != url.substr(0, url.find('?')) || url.find('#') != std::string::npos) {
    throw ConfigError("/url", "the URL contains credentials or a fragment", "use the username and password keys, and write # as %23");
  }
  validate_http();
  for (const auto& [name, value] : headers) validate_http_header("/headers", name, value);
  for (const std::string name : {"Content-Length", "Content-Encoding", "Transfer-Encoding"}) {
    if (find_http_header(headers, name) != nullptr) throw ConfigError("/headers", "the connector sets the header " + name + " itself");
  }
  validate_credentials(token_key, token);
}

void HttpServiceSettings::validate_credentials(const std::string& token_key, const Secret& token) const {
  if (username.find(':') != std::string::npos) throw ConfigError("/username", "basic authentication allows no colon in a user name");
  if (username.empty() && !password.empty()) throw ConfigError("/password", "password requires username");
  if (!token.empty() && !username.empty()) throw ConfigError("/" + token_key, "set either " + token_key + " or username");
  if (token.reveal().find_first_of("\r\n") != std::string_view::npos) throw ConfigError("/" + token_key, "the value contains a line break");
  if ((!token.empty() || !username.empty()) && find_http_header(headers, "Authorization") != nullptr) {
    throw ConfigError("/headers", "set either an Authorization header or " + (token.empty() ? "username" : token_key));
  }
}

HttpService::HttpService(const HttpServiceSettings& settings, std::stop_token stop, Size max_response)
    : client_(service_options(settings, max_response), std::move(stop)), headers_(settings.headers) {
  if (settings.username.empty()) return;
  authorize("Basic", Secret(base64_encode((settings.username + ':').append(settings.password.reveal()))));
}

void HttpService::authorize(std::string_view scheme, const Secret& token) {
  if (!token.empty()) headers_["Authorization"] = Secret((std::string(scheme) + ' ').append(token.reveal()));
}

const HttpResult& HttpService::send(HttpRequest request) {
  const std::vector<HttpHeader> headers = merge_http_headers(headers_, request.headers);
  request.headers = headers;
  const HttpResult& result = client_.perform(request);
  if (result.end != HttpEnd::kAnswered) throw_http_error(result);
  return result;
}

const std::string* find_http_header(const std::map<std::string, Secret>& configured, std::string_view name) {
  for (const auto& [spelling, value] : configured) {
    if (is_same_http_header(spelling, name)) return &spelling;
  }
  return nullptr;
}

std::vector<HttpHeader> merge_http_headers(const std::map<std::string, Secret>& configured, std::span<const HttpHeader> defaults) {
  std::vector<HttpHeader> headers;
  headers.reserve(configured.size() + defaults.size());
  for (const auto& [name, value] : configured) headers.push_back({name, value.reveal()});
  for (const HttpHeader& header : defaults) {
    if (find_http_header(configured, header.name) == nullptr) headers.push_back(header);
  }
  return headers;
}

void throw_http_error(const HttpResult& result, std::string hint) {
  if (result.end == HttpEnd::kCancelled) throw CancelledError();
  const std::optional<Outcome> failure = http_outcome(result, /*idempotent=*/true);
  if (!failure) {
    throw ConnectorError("http.invalid_response",
                         "unexpected response with status " + std::to_string(result.status) + ": " + detail::body_excerpt(result.body, 500),
                         {.hint = hint.empty() ? "check the URL" : std::move(hint), .http_status = result.status});
  }
  // The hint of a permanent failure is about a record.
  if (hint.empty() && failure->outcome_class != OutcomeClass::kPermanent) hint = failure->hint;
  throw ConnectorError(failure->code, failure->text,
                       {.hint = std::move(hint), .http_status = failure->http_status, .retry_after = failure->retry_after});
}

}  // namespace sluice
