// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/request_audit.hpp"

#include <algorithm>
#include <array>

#include <boost/json.hpp>
#include <sluice/line_decoder.hpp>

#include "core/base/clock.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {
namespace {

constexpr std::size_t kAuditedBodyBytesMax = 256U << 10;
// Other strings may be payloads, definitions or secrets.
constexpr auto kAuditedStringFields = std::to_array<std::string_view>({"name", "topic", "node", "to", "time", "code", "end", "table"});

boost::json::object audited_object(const std::string& body) {
  if (body.size() > kAuditedBodyBytesMax) return {};
  try {
    boost::system::error_code error;
    boost::json::value parsed = boost::json::parse(decode_text(body), error);
    return parsed.is_object() ? std::move(parsed.get_object()) : boost::json::object();
  } catch (const TextError&) {
    return {};
  }
}

// Names the object of a request whose path does not, and the values that it sets.
std::string audit_details(const Request& request, const Route& route, const Response& response) {
  if (route.takes_ndjson || route.pattern == kRunActionRoute || response.status == 400) return {};
  // The body of Kafka Connect's other routes is a configuration, in which a number can be a password.
  if (route.pattern.starts_with("/connector") && route.pattern != "/connectors") return {};
  std::string details;
  const auto add = [&](std::string_view name, std::string_view value) {
    details += fmt::format("{}{}={}", details.empty() ? "" : " ", audit_word(name), audit_word(value));
  };
  for (const auto& field : audited_object(request.body)) {
    const boost::json::value& value = field.value();
    if (value.is_structured()) continue;
    if (!value.is_string()) {
      add(field.key(), boost::json::serialize(value));
    } else if (std::ranges::count(kAuditedStringFields, std::string_view(field.key())) > 0) {
      add(field.key(), value.get_string());
    }
  }
  if (route.pattern.starts_with("/api/v1/definitions") && response.status < 300) {
    const boost::json::object applied = audited_object(response.body);
    if (const auto* key = applied.if_contains("key"); key != nullptr && key->is_string()) add("connector", key->get_string());
    if (const auto* version = applied.if_contains("version")) add("new_version", boost::json::serialize(*version));
  }
  if (route.pattern.starts_with("/api/v1/jobs") && response.status < 300) {
    const boost::json::object job = audited_object(response.body);
    if (const auto* name = job.if_contains("name"); name != nullptr && name->is_string()) add("job", name->get_string());
  }
  return details;
}

}  // namespace

void RequestAudit::record(const Request& request, const Route* route, const Response& response) {
  if (!write_) return;
  const bool only_reads = request.method == "GET" || request.method == "HEAD";
  const bool appends = route != nullptr && route->takes_ndjson;
  if (response.status != 403 && (only_reads || (appends && !with_records_))) return;
  if ((request.role == Role::kAnonymous || response.status == 401) && !admit_anonymous_line()) return;
  const std::string details = route == nullptr ? "" : audit_details(request, *route, response);
  write_({.key_name = request.key_name,
          .peer = request.peer,
          .action = request.method,
          .object = request.path,
          .outcome = std::to_string(response.status),
          .details = details});
}

bool RequestAudit::admit_anonymous_line() {
  if (const std::chrono::nanoseconds now = system_clock().monotonic(); now >= second_end_) {
    second_end_ = now + std::chrono::seconds(1);
    anonymous_lines_ = 0;
  }
  if (anonymous_lines_ < kAnonymousLinesPerSecond) {
    anonymous_lines_ += 1;
    return true;
  }
  logging::Logger().warn("the audit log omits a request without a valid API key: there are more than {} per second",
                         kAnonymousLinesPerSecond);
  return false;
}

}  // namespace sluice::http
