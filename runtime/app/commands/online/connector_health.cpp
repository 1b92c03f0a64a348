// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/connector_health.hpp"

#include <fmt/format.h>

#include "runtime/api/http/health_json.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

pipeline::HealthReport reported_health(const boost::json::value& connector) {
  boost::json::object fields = connector.is_object() ? connector.get_object() : boost::json::object();
  http::add_missing_health(fields);
  const pipeline::Health health = http::health_in(fields);
  const boost::json::value& cause = fields["health_cause"];
  if (!cause.is_object()) return {.health = health};
  return {health, text_field(cause, "code"), text_field(cause, "text"), text_field(cause, "hint")};
}

std::string current_problem(const boost::json::value& connector) {
  if (value_field(connector, "unavailable").is_string()) return text_field(connector, "unavailable");
  const pipeline::HealthReport report = reported_health(connector);
  const bool waits_after_error = report.health == pipeline::Health::kWaiting && value_field(connector, "last_error").is_object();
  return needs_attention(report.health) || waits_after_error ? report.text : "";
}

Result<ExitCode> connector_acknowledge(const Console& console, const ServerOptions& server, const std::string& key,
                                       const std::optional<std::string>& code) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  boost::json::object body;
  if (code) body["code"] = *code;
  SLUICE_TRY(const auto response, remote.post(connector_target(key) + "/acknowledge", body));
  std::string text;
  for (const boost::json::value& condition : array_field(response, "acknowledged"))
    text += fmt::format("{}: acknowledged {}: {}\n", key, text_field(condition, "code"), text_field(condition, "text"));
  console.print_result(response, text.empty() ? fmt::format("{} has no lasting conditions\n", key) : text);
  return ExitCode::kOk;
}

Result<ExitCode> connector_unblock(const Console& console, const ServerOptions& server, const std::string& key) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto response, remote.post(connector_target(key) + "/unblock", boost::json::object()));
  const boost::json::value& record = value_field(response, "dead_lettered");
  std::string text = fmt::format("{} delivered the records one at a time, so none became a dead letter\n", key);
  if (record.is_object()) {
    text = fmt::format("{}: offset {} of {}, partition {}, is now a dead letter: {}\nAfter you fix the cause, run `sluice dlq retry {}`.\n",
                       key, text_field(record, "offset"), text_field(record, "topic"), text_field(record, "partition"),
                       text_field(value_field(record, "error"), "text"), key);
  }
  console.print_result(response, text);
  return ExitCode::kOk;
}

}  // namespace sluice::app
