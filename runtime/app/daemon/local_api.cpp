// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/local_api.hpp"

#include "runtime/api/http/errc.hpp"

namespace sluice::app {

Remote remote_in_process(const http::Router& router, const std::stop_token& stop) {
  return Remote::over([&router, stop](const http::Call& call) -> Result<http::Response> {
    http::Request request;
    request.method = call.method;
    request.body = call.body;
    request.stop = stop;
    request.role = http::Role::kAdmin;
    SLUICE_CHECK(http::parse_target(call.target, request));
    const http::Head head{.method = call.method, .host = "localhost", .content_type = call.content_type, .has_request_header = true};
    SLUICE_TRY(const http::Route* const route, router.admit(head, request));
    http::Response response = stop.stop_requested() ? http::Response() : route->handler(request);
    // A cancelled action must not count as a failure of its table.
    if (stop.stop_requested()) return fail(http::Errc::kNoDaemon, "the comparison was stopped");
    return response;
  });
}

}  // namespace sluice::app
