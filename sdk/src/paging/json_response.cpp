// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/json_response.hpp>

#include <sluice/http/service.hpp>
#include <sluice/paging/page.hpp>
#include <sluice/time/rfc3339.hpp>

#include "../http_outcome.hpp"

namespace sluice {
namespace {

constexpr std::size_t kExcerptBytes = 200;

JsonValue member_or_self(JsonValue object, std::string_view name) {
  return name.empty() ? object : object[name];
}

[[noreturn]] void throw_wrong_shape(JsonValue object, std::string_view name, std::string_view expected) {
  std::string found;
  object.append_json(found);
  const std::string where = name.empty() ? "" : " in \"" + std::string(name) + "\"";
  throw ConnectorError("http.invalid_response", "expected " + std::string(expected) + where + ", got " + found.substr(0, kExcerptBytes),
                       {.hint = "the API returned an error with a success status, or its format has changed"});
}

// One NaN in one item would otherwise block its page for ever.
JsonValue parse_or_repair(std::string_view body, JsonDocument& document) {
  try {
    return document.parse(body);
  } catch (const RecordError&) {
    return document.parse(repair_json_values(body));
  }
}

}  // namespace

void require_several_requests(double max_requests_per_second) {
  if (max_requests_per_second <= 0 || max_requests_per_second >= 0.1) return;
  throw ConfigError("/max_requests_per_second", "must be 0 or at least 0.1, because one page takes several requests",
                    "raise `poll_interval` to make fewer requests");
}

std::string response_excerpt(std::string_view body) {
  return detail::body_excerpt(body, kExcerptBytes);
}

JsonValue parse_json_response(const HttpResult& response, JsonDocument& document) {
  if (http_outcome(response, /*idempotent=*/true)) throw_http_error(response);
  if (response.body_cut) {
    throw PageTooLarge("http.invalid_response", "the response is longer than " + std::to_string(response.body.size()) + " bytes",
                       {.hint = "request smaller pages, or raise max_response_size (HttpOptions::max_body in the connector)"});
  }
  try {
    return parse_or_repair(response.body, document);
  } catch (const RecordError& error) {
    // No http_status: the connectivity check would not retry a 200.
    throw ConnectorError("http.invalid_response",
                         "the response with status " + std::to_string(response.status) + " is not JSON (" + error.what() +
                             "): " + response_excerpt(response.body),
                         {.hint = "a proxy or a maintenance page may have answered; if it lasts, check the URL"});
  }
}

std::string quote_json(std::string_view utf8) {
  std::string quoted;
  append_json_string(utf8, quoted);
  return quoted;
}

JsonValue json_element(JsonValue array, std::size_t index) {
  for (const JsonValue value : array) {
    if (index-- == 0) return value;
  }
  return {};
}

JsonValue require_array(JsonValue object, std::string_view name) {
  const JsonValue value = member_or_self(object, name);
  if (value.kind() != JsonKind::kArray) throw_wrong_shape(object, name, "an array");
  return value;
}

std::int64_t require_int64(JsonValue object, std::string_view name) {
  if (const auto number = member_or_self(object, name).as_int64()) return *number;
  throw_wrong_shape(object, name, "a 64-bit integer");
}

std::string require_text(JsonValue object, std::string_view name) {
  const JsonValue value = member_or_self(object, name);
  if (value.kind() != JsonKind::kString && value.kind() != JsonKind::kNumber) throw_wrong_shape(object, name, "a string or a number");
  return std::string(value.text());
}

std::int64_t require_time_us(JsonValue object, std::string_view name) {
  if (const auto time = rfc3339_to_us(member_or_self(object, name).text())) return *time;
  throw_wrong_shape(object, name, "an RFC 3339 time");
}

}  // namespace sluice
