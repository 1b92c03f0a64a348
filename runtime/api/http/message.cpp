// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/message.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>
#include <boost/url.hpp>
#include <sluice/utf8.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"

namespace sluice::http {

namespace {

bool same_header_name(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  return std::ranges::equal(a, b, [&](char x, char y) { return lower(x) == lower(y); });
}

// Errors may quote bytes of the request, and JSON must be UTF-8.
std::string valid_utf8(const std::string& text) {
  return is_utf8(text) ? text : clean_text(text, 4 * text.size());
}

unsigned status_of_kind(ErrorKind kind) {
  switch (kind) {
    case ErrorKind::kRetry:
      return 503;
    case ErrorKind::kInvalidInput:
      return 400;
    case ErrorKind::kNotFound:
      return 404;
    case ErrorKind::kConflict:
      return 409;
    case ErrorKind::kCorrupt:
    case ErrorKind::kGiveUp:
      break;
  }
  return 500;
}

Response problem_document(unsigned status, const ErrorInfo& info, const std::string& detail,
                          const std::vector<std::pair<std::string, std::string>>& pairs) {
  boost::json::object document;
  document["type"] = fmt::format("urn:sluice:error:{}", info.name);
  document["title"] = std::string(to_string(info.kind));
  document["status"] = status;
  document["detail"] = valid_utf8(detail);
  document["code"] = std::string(info.name);
  document["hint"] = std::string(info.explanation);
  if (!pairs.empty()) {
    boost::json::object context;
    for (const auto& [key, value] : pairs) context[key] = valid_utf8(value);
    document["context"] = std::move(context);
  }
  Response response{
      .status = status, .content_type = std::string(kProblemJson), .body = boost::json::serialize(document) + "\n", .headers = {}};
  if (status == 401) response.headers.emplace_back("WWW-Authenticate", "Bearer realm=\"sluice\"");
  if (status == 429) response.headers.emplace_back("Retry-After", std::to_string(LoginThrottle::kInterval.count()));
  if (status == 503) response.headers.emplace_back("Retry-After", "1");
  return response;
}

}  // namespace

bool Request::may_use(std::string_view stream) const {
  return streams.empty() || std::ranges::find(streams, stream) != streams.end();
}

Result<void> Request::check_stream(std::string_view stream) const {
  if (may_use(stream)) return {};
  return fail(Errc::kForbidden, fmt::format("API key '{}' may not use stream '{}'; it is limited to: {}", key_name, clean_text(stream, 256),
                                            fmt::join(streams, ", ")));
}

std::optional<std::string_view> Response::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (same_header_name(key, name)) return value;
  }
  return std::nullopt;
}

Result<void> parse_target(std::string_view target, Request& into) {
  const auto parsed = boost::urls::parse_origin_form({target.data(), target.size()});
  if (parsed.has_error()) return fail(Errc::kBadRequest, "the request target is not a path with an optional query");
  const boost::urls::url_view url = *parsed;
  const auto path = url.encoded_path();
  into.path.assign(path.data(), path.size());
  for (const auto segment : url.segments()) into.segments.emplace_back(segment.begin(), segment.end());
  for (const auto parameter : url.params()) {
    const std::string name(parameter.key);
    const auto [known, is_new] = into.query.emplace(name, parameter.value);
    if (is_new) continue;
    // Kafka Connect's API has this one list parameter.
    if (name != "expand") return fail(Errc::kBadRequest, fmt::format("query parameter '{}' is given twice", name));
    known->second.append(",").append(parameter.value);
  }
  return {};
}

Result<std::optional<std::uint64_t>> query_number(const Request& request, const std::string& name, std::uint64_t max) {
  const auto found = request.query.find(name);
  if (found == request.query.end()) return std::nullopt;
  const auto value = parse_number<std::uint64_t>(found->second);
  if (!value || *value > max) {
    return fail(Errc::kBadRequest, fmt::format("query parameter '{}' must be a whole number from 0 to {}", name, max));
  }
  return value;
}

unsigned http_status(const Error& error) {
  if (error.is(Errc::kUnknownHost)) return 421;
  if (error.is(Errc::kUnauthorized)) return 401;
  if (error.is(Errc::kHeaderMissing) || error.is(Errc::kForbidden)) return 403;
  if (error.is(Errc::kLoginThrottled)) return 429;
  if (error.is(Errc::kMethodNotAllowed)) return 405;
  if (error.is(Errc::kUnsupportedMediaType)) return 415;
  if (error.is(Errc::kBodyTooLarge) || error.is(sluice::Errc::kLimit)) return 413;
  if (error.is(Errc::kLengthRequired)) return 411;
  if (error.is(sluice::Errc::kTimeout)) return 504;
  if (error.is(sluice::Errc::kShuttingDown)) return 503;
  return status_of_kind(error.kind());
}

Response problem(const Error& error) {
  return problem(http_status(error), error);
}

Response problem(unsigned status, const Error& error) {
  return problem_document(status, {error.code(), error.kind(), error.explanation()}, error.message(), error.context());
}

Response problem(const ErrorInfo& info, const std::string& detail) {
  return problem_document(status_of_kind(info.kind), info, detail, {});
}

}  // namespace sluice::http
