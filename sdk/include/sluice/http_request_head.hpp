// SPDX-License-Identifier: Apache-2.0
// Rules of RFC 9110 and RFC 9112 that a server must apply and that message parsers leave out. No I/O. [any thread]
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

// After rejecting a request, a server keeps reading its body within these limits. Many clients read the response only after they have
// sent everything, and would otherwise report a broken pipe.
inline constexpr std::uint64_t kHttpLingerBytes = 1ULL << 30;
inline constexpr std::chrono::seconds kHttpLingerTime{30};
inline constexpr std::chrono::seconds kHttpLingerIdleTime{5};

struct HttpRejection {
  unsigned status = 400;
  std::string reason{};
};

// The request line and the headers that decide where a request goes and how its body is framed.
class HttpRequestHead {
 public:
  // `version` is 10 for HTTP/1.0 and 11 for HTTP/1.1.
  HttpRequestHead(std::string_view target, unsigned version);
  void add_header(std::string_view name, std::string_view value);

  // Set if the request is invalid. The server must then close the connection, because the end of the body may be unknown.
  [[nodiscard]] std::optional<HttpRejection> rejection() const;
  // Path and query, also for a target in absolute form.
  [[nodiscard]] const std::string& target() const { return target_; }
  // The host and port of a target in absolute form, else the Host header.
  [[nodiscard]] const std::string& host() const { return authority_ ? *authority_ : host_; }
  // Content-Encoding in lower case, without values that leave the body as it is, such as "identity".
  [[nodiscard]] const std::vector<std::string>& content_codings() const { return content_codings_; }

 private:
  unsigned version_;
  std::string target_;
  std::optional<std::string> authority_;
  std::string host_;
  unsigned host_headers_ = 0;
  bool has_transfer_encoding_ = false;
  std::vector<std::string> transfer_codings_;
  std::vector<std::string> content_codings_;
};

[[nodiscard]] bool is_http_header_name(std::string_view name);

// The trimmed, non-empty elements of a header value, in lower case. Quotes get no special treatment.
[[nodiscard]] std::vector<std::string> split_http_list(std::string_view value, char separator = ',');

// The value of a Date header, in any locale: "Sun, 06 Nov 1994 08:49:37 GMT".
[[nodiscard]] std::string format_http_date(std::chrono::system_clock::time_point time);

}  // namespace sluice
