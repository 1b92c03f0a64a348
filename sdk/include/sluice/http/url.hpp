// SPDX-License-Identifier: Apache-2.0
// URLs as HttpClient reads them. No I/O. [any thread]
#pragma once

#include <string>
#include <string_view>

namespace sluice {

struct ParsedUrl {
  std::string problem{};  // why the URL is invalid, without quoting it; empty if it is valid
  std::string origin{};   // "scheme://host:port", in lower case
  std::string text{};     // the absolute URL, without credentials and fragment
};

// Accepts any scheme. A relative URL is resolved against `base`.
[[nodiscard]] ParsedUrl parse_url(std::string_view url, std::string_view base = {});

// Percent-encodes everything but the unreserved characters of RFC 3986.
[[nodiscard]] std::string url_encode(std::string_view text);
// Appends "?name=value" or "&name=value", encoded.
void append_query_parameter(std::string& url, std::string_view name, std::string_view value);

}  // namespace sluice
