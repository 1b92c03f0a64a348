// SPDX-License-Identifier: Apache-2.0
#include "api_client.hpp"

#include <vector>

namespace sluice::http_source {

ApiClient::ApiClient(const Settings& settings, const Context& context)
    : settings_(settings), login_(settings, context), service_(settings, context.stop(), settings.max_response_size) {}

const HttpResult& ApiClient::send(const PageRequest& request, std::string_view etag) {
  std::vector<HttpHeader> headers{{"Accept-Encoding", "gzip"}};
  if (settings_.format == BodyFormat::kJson) headers.push_back({"Accept", "application/json, */*;q=0.5"});
  if (!etag.empty()) headers.push_back({"If-None-Match", etag});
  if (const Secret& login = login_.authorization(); !login.empty()) headers.push_back({"Authorization", login.reveal()});
  if (!request.body.empty()) headers.push_back({"Content-Type", "application/json"});
  const std::string_view method = settings_.method == RequestMethod::kPost ? "POST" : "GET";
  return service_.send({.method = method, .url = request.url, .headers = headers, .body = request.body});
}

const HttpResult& ApiClient::get(const PageRequest& request, std::string_view etag) {
  const HttpResult* response = &send(request, etag);
  if (response->status == 401 && login_.discard_token()) response = &send(request, etag);
  if (response->status / 100 != 2 && (response->status != 304 || etag.empty())) throw_http_error(*response);
  return *response;
}

}  // namespace sluice::http_source
