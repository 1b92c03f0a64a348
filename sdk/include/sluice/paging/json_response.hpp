// SPDX-License-Identifier: Apache-2.0
// Reads the response of a JSON API. A response of the wrong shape throws ConnectorError, so the daemon retries the request and an error
// page is never mistaken for an empty page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/http_client.hpp>
#include <sluice/json_document.hpp>

namespace sluice {

// Parses the body of a 2xx response. Throws for any other result, with its status and Retry-After, and for a truncated or invalid body.
[[nodiscard]] JsonValue parse_json_response(const HttpResult& response, JsonDocument& document);

// Rewrites the values that common encoders emit and JsonDocument rejects. Inside an array or object, NaN, Infinity and -Infinity become
// strings. The escape of an unpaired surrogate becomes that of U+FFFD. All other bytes stay.
[[nodiscard]] std::string repair_json_values(std::string_view json);

// The start of an unexpected body, for an error's text. Of an HTML page, it is the title or the first text.
[[nodiscard]] std::string response_excerpt(std::string_view body);

// For a source whose fetch makes several requests. Throws ConfigError if HttpApi would not wait for the second one's turn.
void require_several_requests(double max_requests_per_second);

// `utf8` as a quoted JSON string, for the body of a request.
[[nodiscard]] std::string quote_json(std::string_view utf8);

// An element of an array, or a missing value. It scans the array.
[[nodiscard]] JsonValue json_element(JsonValue array, std::size_t index = 0);

// Each returns the member `name` of `object`, and throws if it is missing or has another type. An empty name means `object` itself.
[[nodiscard]] JsonValue require_array(JsonValue object, std::string_view name = {});
[[nodiscard]] std::int64_t require_int64(JsonValue object, std::string_view name);
// A string, or a number as written.
[[nodiscard]] std::string require_text(JsonValue object, std::string_view name);
// An RFC 3339 time, as microseconds since the Unix epoch.
[[nodiscard]] std::int64_t require_time_us(JsonValue object, std::string_view name);

}  // namespace sluice
