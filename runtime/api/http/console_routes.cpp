// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/console_routes.hpp"

#include <string>

#include "runtime/api/console/assets.hpp"
#include "runtime/api/http/errc.hpp"

namespace sluice::http {
namespace {

// With Trusted Types required and no policy allowed, the browser refuses to parse any string as markup.
constexpr const char* kConsolePolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

Response serve_console_file(const Request& request) {
  std::string name = request.parameters.contains("file") ? request.parameters.at("file") : "index.html";
  if (request.parameters.contains("folder")) name = request.parameters.at("folder") + "/" + name;
  const auto asset = web_console::find_asset(name);
  if (!asset) return problem(Error(Errc::kNoSuchRoute, "the console has no such file; its start page is /"));
  return {.content_type = std::string(asset->content_type),
          .body = std::string(asset->body),
          .headers = {{"Content-Security-Policy", kConsolePolicy}, {"Referrer-Policy", "no-referrer"}}};
}

}  // namespace

void add_console_routes(Router& router) {
  router.add({.method = "GET", .pattern = "/", .handler = serve_console_file});
  router.add({.method = "GET", .pattern = "/console/{file}", .handler = serve_console_file});
  router.add({.method = "GET", .pattern = "/console/{folder}/{file}", .handler = serve_console_file});
}

}  // namespace sluice::http
