// SPDX-License-Identifier: Apache-2.0
// A client for a web API, with its login, its request limit and Retry-After. docs/reference/cpp.md has a complete source.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/http/login.hpp>
#include <sluice/http/pacer.hpp>
#include <sluice/json_document.hpp>

namespace sluice {

// Use it as a connector's Config, or derive from it and call bind_api in bind.
struct HttpApiSettings : HttpLoginSettings {
  double max_requests_per_second = 0;
  Size max_response_size = 16 * kMiB;

  template <typename Config>
  static void bind_api(Binding<Config>& b) {
    b.template required<std::string>("url", &Config::url, {.min = 1, .max = 8192}, "Base URL of the API.");
    b.template optional<Size>("max_response_size", &Config::max_response_size, 16 * kMiB, {kKiB, 256 * kMiB}, "Maximum response body.");
    bind_request_limit(b);
    bind_login(b);
    bind_service(b);
  }
  template <typename Config>
  static void bind_request_limit(Binding<Config>& b) {
    b.template optional<double>("max_requests_per_second", &Config::max_requests_per_second, 0, {0, 1'000'000},
                                "Request limit, such as 0.5 for 30 a minute. Requests are spaced evenly. 0 means unlimited.");
  }
  static void bind(Binding<HttpApiSettings>& b) { bind_api(b); }
  // A derived struct with its own validate must call this one.
  void validate() const;
};

// Names and values of query parameters, not yet encoded.
using HttpQuery = std::vector<std::pair<std::string, std::string>>;

// A 2xx response with a JSON body. It owns its data, so it stays valid during later requests.
class JsonResponse {
 public:
  // Throws as parse_json_response does.
  JsonResponse(HttpResult result, std::string url);

  // Valid as long as this response.
  [[nodiscard]] JsonValue json() const& { return json_; }
  [[nodiscard]] JsonValue json() const&& = delete;
  // The value of a response header, in any case, or "".
  [[nodiscard]] std::string header(std::string_view name) const { return result_.header(name); }
  [[nodiscard]] const HttpResult& result() const { return result_; }
  // The request's URL, which is the base of relative links. It may hold secrets.
  [[nodiscard]] const std::string& url() const { return url_; }

 private:
  HttpResult result_;
  std::string url_;
  std::unique_ptr<JsonDocument> document_ = std::make_unique<JsonDocument>();
  JsonValue json_;
};

// A target is a path that is appended to the setting `url`, or an absolute URL with the same origin, such as a link to the next page.
// Every call may throw CancelledError, and the errors of HttpPacer::acquire and HttpLogin::authorization. [worker]
class HttpApi {
 public:
  // Copies the settings. Does no I/O.
  HttpApi(HttpApiSettings settings, const Context& context);

  // Throws ConnectorError unless the response is 2xx and JSON.
  JsonResponse get_json(std::string_view target = {}, const HttpQuery& query = {});
  // The same for a POST that only reads, such as a search.
  JsonResponse post_json(std::string_view target, std::string_view json, const HttpQuery& query = {});
  // Delivers records. Returns a 2xx response, and otherwise throws the error of http_outcome, such as RecordError for 400.
  const HttpResult& post(std::string_view target, std::string_view json, const HttpQuery& query = {});
  // Any request; its `url` is a target. The result is valid until the next call, and may have any status or no response.
  [[nodiscard]] const HttpResult& send(HttpRequest request);

  // The absolute URL. Throws ConnectorError if it is invalid or has another origin.
  [[nodiscard]] std::string url_of(std::string_view target, const HttpQuery& query = {}) const;
  [[nodiscard]] const HttpApiSettings& settings() const { return settings_; }
  [[nodiscard]] const HttpPacer& pacer() const { return pacer_; }

 private:
  [[nodiscard]] const HttpResult& send_once(HttpRequest request);

  HttpApiSettings settings_;
  std::string origin_;
  HttpLogin login_;
  HttpPacer pacer_;
  HttpClient client_;
  HttpResult masked_;
};

}  // namespace sluice
