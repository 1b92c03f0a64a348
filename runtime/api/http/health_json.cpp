// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/health_json.hpp"

#include <utility>

#include <boost/json.hpp>

namespace sluice::http {
namespace {

std::string reported_text(const boost::json::value& from, std::string_view name) {
  const boost::json::value* const text = from.is_object() ? from.get_object().if_contains(name) : nullptr;
  return text != nullptr && text->is_string() ? std::string(text->get_string()) : std::string();
}

// Reads the fields that health_of() needs. Takes a copy, because operator[] adds the fields that an old release lacks.
pipeline::ConnectorStatus reported_status(boost::json::object connector) {
  using pipeline::State;
  pipeline::ConnectorStatus status;
  for (std::uint8_t state = 0; state <= std::to_underlying(State::kError); ++state) {
    if (connector["state"] == boost::json::value(to_string(static_cast<State>(state)))) status.state = static_cast<State>(state);
  }
  status.enabled = connector["enabled"] != false;
  if (const auto* rejected = connector["config_rejected"].if_string()) status.config_rejected = *rejected;
  if (const boost::json::value& error = connector["last_error"]; error.is_object()) {
    pipeline::Problem& problem = status.last_error.emplace();
    problem.code = reported_text(error, "code");
    problem.text = reported_text(error, "text");
    problem.hint = reported_text(error, "hint");
    // These releases do not say for how long a connector has been retrying.
    status.recovery_is_overdue = status.state == State::kRetrying || status.state == State::kConnecting;
  }
  if (const auto* conditions = connector["conditions"].if_array()) {
    for (const boost::json::value& condition : *conditions) {
      const std::string severity = reported_text(condition, "severity");
      if (severity == "info") continue;
      status.conditions.push_back({.code = reported_text(condition, "code"),
                                   .severity = severity == "error" ? plugin::Severity::kError : plugin::Severity::kWarning,
                                   .text = reported_text(condition, "text"),
                                   .hint = reported_text(condition, "hint")});
    }
  }
  if (const boost::json::value& held = connector["held_tables"]; held.is_number() && held != 0) {
    status.conditions.push_back({.severity = plugin::Severity::kError, .text = "held tables: " + boost::json::serialize(held)});
  }
  return status;
}

}  // namespace

void put_health(boost::json::object& connector, const pipeline::HealthReport& report) {
  connector["health"] = to_string(report.health);
  connector["health_cause"] = nullptr;
  if (report.health == pipeline::Health::kHealthy) return;
  connector["health_cause"] = boost::json::object{{"code", report.code}, {"text", report.text}, {"hint", report.hint}};
}

pipeline::Health health_in(const boost::json::object& connector) {
  const boost::json::value* const name = connector.if_contains("health");
  for (const pipeline::Health health : pipeline::kHealths) {
    if (name != nullptr && name->is_string() && std::string_view(name->get_string()) == to_string(health)) return health;
  }
  return pipeline::Health::kWarning;
}

void add_missing_health(boost::json::object& connector) {
  if (connector.contains("health") || !connector.contains("state") || !connector.contains("since")) return;
  put_health(connector, pipeline::health_of(reported_status(connector)));
}

}  // namespace sluice::http
