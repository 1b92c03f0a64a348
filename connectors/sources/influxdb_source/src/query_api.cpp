// SPDX-License-Identifier: Apache-2.0
#include "query_api.hpp"

#include <array>
#include <utility>

#include <sluice/paging/json_response.hpp>

namespace sluice::influxdb_source {
namespace {

// The server sends no code with this error, and has changed the rest of its text.
void check_file_limit(std::string_view error) {
  if (error.find("file limit") != std::string_view::npos) throw TooManyFiles();
}

}  // namespace

std::string identifier(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' || c == '\\' || c == '\n' ? "\\" : "").push_back(c == '\n' ? 'n' : c);
  return quoted + '"';
}

JsonValue series_of(const JsonResponse& response) {
  return json_element(json_element(response.json()["results"])["series"]);
}

QueryApi::QueryApi(const HttpApiSettings& settings, std::string database, const Context& context)
    : database_(std::move(database)), api_(settings, context) {
  if (settings.token.empty()) return;
  HttpApiSettings with_scheme = settings;
  with_scheme.headers.emplace("Authorization", Secret("Token " + std::string(settings.token.reveal())));
  token_api_.emplace(std::move(with_scheme), context);
}

// InfluxDB 2 takes only the scheme Token. InfluxDB 1 takes a JWT only with Bearer, and so do most proxies.
const HttpResult& QueryApi::get(const std::string& url) {
  static constexpr std::array<HttpHeader, 1> kHeaders{{{"Accept", "application/json"}}};
  const HttpRequest request{.url = url, .headers = kHeaders};
  if (!token_api_) return api_.send(request);
  const HttpResult& first = (uses_token_api_ ? *token_api_ : api_).send(request);
  if (first.status != 401) return first;
  uses_token_api_ = !uses_token_api_;
  return (uses_token_api_ ? *token_api_ : api_).send(request);
}

JsonResponse QueryApi::run(const std::string& statement) {
  const std::string url = api_.url_of("/query", {{"db", database_}, {"q", statement}});
  // One large chunk is not cut at InfluxDB 1's max-row-limit.
  HttpResult reply = get(url + "&chunked=true&chunk_size=100000000");
  // InfluxDB 3 sends no chunk if there are no rows. A broken proxy's response can look the same, so the server must confirm it.
  if (reply.status == 200 && reply.body.empty()) reply = get(url);
  if (reply.status != 200) check_file_limit(reply.body);
  JsonResponse response(std::move(reply), url);
  const JsonValue result = json_element(require_array(response.json(), "results"));
  if (result["error"].exists()) {
    check_file_limit(result["error"].text());
    throw ConnectorError("influxdb.query_failed", "the query failed: " + require_text(result, "error"));
  }
  if (!result.exists() || result["partial"].as_bool() == true || series_of(response)["partial"].as_bool() == true) {
    throw ConnectorError("influxdb.query_failed", "the server returned a partial result", {.hint = "lower `page_size`"});
  }
  return response;
}

}  // namespace sluice::influxdb_source
