// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include <sluice/context.hpp>

#include "page_request.hpp"
#include "settings.hpp"

namespace sluice::http_source {

// Sends authenticated requests and keeps the OAuth2 access token current.
class ApiClient {
 public:
  ApiClient(const Settings& settings, const Context& context);

  // Returns a 2xx response, or a 304 if `etag` is not empty. Throws ConnectorError otherwise.
  [[nodiscard]] const HttpResult& get(const PageRequest& request, std::string_view etag);

 private:
  [[nodiscard]] const HttpResult& send(const PageRequest& request, std::string_view etag);

  const Settings& settings_;
  HttpLogin login_;
  HttpService service_;
};

}  // namespace sluice::http_source
