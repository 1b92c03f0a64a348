// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/api.hpp>

#include <algorithm>
#include <array>
#include <optional>

#include <sluice/paging/json_response.hpp>

namespace sluice {
namespace {

constexpr std::array<HttpHeader, 1> kJsonGetHeaders{{{"Accept", "application/json"}}};
constexpr std::array<HttpHeader, 2> kJsonPostHeaders{{{"Accept", "application/json"}, {"Content-Type", "application/json"}}};

HttpOptions api_options(const HttpApiSettings& settings) {
  HttpOptions options = settings.http_options();
  options.max_body = settings.max_response_size;
  return options;
}

bool is_absolute_target(std::string_view target) {
  const std::size_t end = target.find_first_of(":/?#");
  return end != std::string_view::npos && end > 0 && target.substr(end).starts_with("://");
}

// The result has the query parameters of both.
std::string append_target(std::string_view base, std::string_view target) {
  const std::size_t base_end = std::min(base.find('?'), base.size());
  const std::size_t target_end = std::min(target.find('?'), target.size());
  std::string url(base.substr(0, base_end));
  if (target_end > 0) {
    if (url.ends_with('/')) url.pop_back();
    url.append(target.starts_with('/') ? "" : "/").append(target.substr(0, target_end));
  }
  url.append(base.substr(base_end));
  if (target_end < target.size()) url.append(base_end < base.size() ? "&" : "?").append(target.substr(target_end + 1));
  return url;
}

}  // namespace

void HttpApiSettings::validate() const {
  validate_service();
  validate_login();
}

JsonResponse::JsonResponse(HttpResult result, std::string url) : result_(std::move(result)), url_(std::move(url)) {
  json_ = parse_json_response(result_, *document_);
}

HttpApi::HttpApi(HttpApiSettings settings, const Context& context)
    : settings_(std::move(settings)),
      origin_(parse_url(settings_.url).origin),
      login_(settings_, context),
      pacer_(settings_.url, settings_.max_requests_per_second, context),
      client_(api_options(settings_), context.stop()) {}

std::string HttpApi::url_of(std::string_view target, const HttpQuery& query) const {
  ParsedUrl url = parse_url(is_absolute_target(target) ? std::string(target) : append_target(settings_.url, target));
  if (!url.problem.empty()) throw ConnectorError("http.invalid_response", "the URL of the request is invalid: " + url.problem);
  if (url.origin != origin_) {
    throw ConnectorError("http.invalid_response", "a link leads to " + url.origin + " instead of " + origin_,
                         {.hint = "credentials are sent only to the scheme, host and port of url; check url"});
  }
  for (const auto& [name, value] : query) append_query_parameter(url.text, name, value);
  return std::move(url.text);
}

JsonResponse HttpApi::get_json(std::string_view target, const HttpQuery& query) {
  const std::string url = url_of(target, query);
  return {send({.url = url, .headers = kJsonGetHeaders}), url};
}

JsonResponse HttpApi::post_json(std::string_view target, std::string_view json, const HttpQuery& query) {
  const std::string url = url_of(target, query);
  return {send({.method = "POST", .url = url, .headers = kJsonPostHeaders, .body = json}), url};
}

const HttpResult& HttpApi::post(std::string_view target, std::string_view json, const HttpQuery& query) {
  const std::string url = url_of(target, query);
  const HttpResult& result = send({.method = "POST", .url = url, .headers = kJsonPostHeaders, .body = json});
  if (std::optional<Outcome> failure = http_outcome(result, /*idempotent=*/false)) throw OutcomeError(*std::move(failure));
  return result;
}

const HttpResult& HttpApi::send(HttpRequest request) {
  const std::string url = url_of(request.url);
  request.url = url;
  const HttpResult& result = send_once(request);
  return result.status == 401 && login_.replace_token() ? send_once(request) : result;
}

const HttpResult& HttpApi::send_once(HttpRequest request) {
  pacer_.acquire();
  std::vector<HttpHeader> defaults(request.headers.begin(), request.headers.end());
  if (const Secret& login = login_.authorization(); !login.empty()) defaults.push_back({"Authorization", login.reveal()});
  const std::vector<HttpHeader> headers = merge_http_headers(settings_.headers, defaults);
  request.headers = headers;
  const HttpResult& result = login_.mask(client_.perform(request), masked_);
  if (result.end == HttpEnd::kCancelled) throw CancelledError();
  pacer_.record(result);
  return result;
}

}  // namespace sluice
