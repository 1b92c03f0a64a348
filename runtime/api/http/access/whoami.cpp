// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/whoami.hpp"

#include "runtime/api/http/api_json.hpp"

namespace sluice::http {
namespace {

Response describe_caller(const Request& request) {
  const bool anonymous = request.role == Role::kAnonymous;
  boost::json::object out;
  out["auth_required"] = anonymous || !request.key_name.empty();
  out["role"] = anonymous ? boost::json::value() : boost::json::value(to_string(request.role));
  out["key_name"] = request.key_name.empty() ? boost::json::value() : boost::json::value(request.key_name);
  if (!request.streams.empty()) out["streams"] = boost::json::value_from(request.streams);
  return json_response(out);
}

}  // namespace

void add_whoami_route(Router& router) {
  router.add({.method = "GET", .pattern = "/api/v1/whoami", .handler = describe_caller});
}

}  // namespace sluice::http
