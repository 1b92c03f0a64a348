// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/router.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/host_port.hpp"

namespace sluice::http {

namespace {

std::string lowered(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

std::vector<std::string> split_pattern(std::string_view pattern) {
  std::vector<std::string> out;
  if (pattern == "/") return out;
  while (!pattern.empty()) {
    pattern.remove_prefix(1);  // the slash
    const std::size_t end = std::min(pattern.find('/'), pattern.size());
    out.emplace_back(pattern.substr(0, end));
    pattern.remove_prefix(end);
  }
  return out;
}

bool is_parameter(std::string_view part) {
  return part.size() > 2 && part.front() == '{';
}

bool matches(const std::vector<std::string>& pattern, const std::vector<std::string>& segments) {
  if (pattern.size() != segments.size()) return false;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    if (!is_parameter(pattern[i]) && pattern[i] != segments[i]) return false;
  }
  return true;
}

// As in OpenAPI, a literal segment takes precedence: dead-letters/retry is not a dead-letters/{offset}.
template <typename Entry>
std::vector<const Entry*> entries_for_path(const std::vector<Entry>& entries, const std::vector<std::string>& segments) {
  const auto more_literal = [](const Entry& a, const Entry& b) {
    return std::ranges::lexicographical_compare(a.pattern, b.pattern, {}, is_parameter, is_parameter);
  };
  std::vector<const Entry*> best;
  for (const Entry& entry : entries) {
    if (!matches(entry.pattern, segments)) continue;
    if (!best.empty() && more_literal(entry, *best.front())) best.clear();
    if (best.empty() || !more_literal(*best.front(), entry)) best.push_back(&entry);
  }
  return best;
}

Result<void> check_role(const Request& request, Role required) {
  if (request.role >= required) return {};
  if (request.role == Role::kAnonymous) return fail(Errc::kUnauthorized, "the API key is missing or invalid");
  // Some clients send their login only after a 401.
  if (request.key_name.empty()) {
    return fail(Errc::kUnauthorized, fmt::format("this listener's `anonymous_role` is {}; {} {} requires the {} role",
                                                 to_string(request.role), request.method, request.path, to_string(required)));
  }
  return fail(Errc::kForbidden,
              fmt::format("API key '{}' is {}; {} {} requires the {} role", request.key_name,
                          request.role == Role::kReadOnly ? "read-only" : "read-write", request.method, request.path, to_string(required)));
}

Result<void> check_streams(const Request& request, const Route& route) {
  if (request.streams.empty()) return {};
  if (!accepts_limited_keys(route.method, route.pattern)) {
    return fail(Errc::kForbidden, fmt::format("API key '{}' is limited to named streams; {} {} requires a key without `streams`",
                                              request.key_name, request.method, request.path));
  }
  const auto stream = request.parameters.find("stream");
  return stream == request.parameters.end() ? Result<void>() : request.check_stream(stream->second);
}

Result<void> check_mutation(const Head& head, const Route& route) {
  if (!head.has_request_header) {
    return fail(Errc::kHeaderMissing, fmt::format("{} requests need the header X-Sluice-Request", head.method));
  }
  std::string type = lowered(head.content_type.substr(0, head.content_type.find(';')));
  while (!type.empty() && type.back() == ' ') type.pop_back();
  if (type != kJson && !(route.takes_ndjson && type == kNdjson)) {
    return fail(Errc::kUnsupportedMediaType, fmt::format("content type '{}' is not supported; send {}{}", head.content_type, kJson,
                                                         route.takes_ndjson ? fmt::format(" or {}", kNdjson) : ""));
  }
  return {};
}

}  // namespace

void Router::add(Route route) {
  auto pattern = split_pattern(route.pattern);
  const Role role = required_role(route.method, route.pattern);
  const bool monitoring = is_monitoring_route(route.method, route.pattern);
  routes_.push_back({std::move(route), std::move(pattern), role, monitoring});
}

void Router::allow_hosts(const std::vector<std::string>& hosts) {
  for (const std::string& host : hosts) hosts_.push_back(lowered(host));
}

bool Router::host_allowed(std::string_view host) const {
  const auto asked = split_host_port(host);
  return asked && std::ranges::find(hosts_, lowered(asked->host)) != hosts_.end();
}

Result<const Route*> Router::admit(const Head& head, Request& request) const {
  if (head.host.empty()) return fail(Errc::kBadRequest, "the request has no Host header");
  if (!head.host_trusted && !host_allowed(head.host))
    return fail(Errc::kUnknownHost, fmt::format("host '{}' is not in [http] allowed_hosts", head.host));
  const std::string method = head.method == "HEAD" ? "GET" : head.method;
  bool path_known = false;
  for (const Entry* candidate : entries_for_path(routes_, request.segments)) {
    const Entry& entry = *candidate;
    if (head.monitoring_only && !entry.monitoring) continue;
    path_known = true;
    if (entry.route.method != method) continue;
    if (!head.monitoring_only) SLUICE_CHECK(check_role(request, entry.role));
    for (std::size_t i = 0; i < entry.pattern.size(); ++i) {
      const std::string& part = entry.pattern[i];
      if (is_parameter(part)) request.parameters[part.substr(1, part.size() - 2)] = request.segments[i];
    }
    SLUICE_CHECK(check_streams(request, entry.route));
    if (method != "GET") SLUICE_CHECK(check_mutation(head, entry.route));
    return &entry.route;
  }
  if (path_known) return fail(Errc::kMethodNotAllowed, fmt::format("{} is not allowed on {}", head.method, request.path));
  if (refusal_) return fail(*refusal_);
  if (head.monitoring_only) return fail(Errc::kNoSuchRoute, "this port serves only /health, /ready and /metrics");
  return fail(Errc::kNoSuchRoute, fmt::format("no route matches {}", request.path));
}

std::string Router::allowed_methods(const Request& request) const {
  std::string out;
  for (const Entry* entry : entries_for_path(routes_, request.segments)) {
    if (!out.empty()) out += ", ";
    out += entry->route.method;
    if (entry->route.method == "GET") out += ", HEAD";
  }
  return out;
}

}  // namespace sluice::http
