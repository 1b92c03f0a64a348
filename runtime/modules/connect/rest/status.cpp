// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/status.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <boost/json.hpp>

namespace sluice::connect {
namespace json = boost::json;
namespace {

std::string trace_of(const json::value& problem) {
  const std::string code = text_at(problem, "/code");
  const std::string hint = text_at(problem, "/hint");
  return fmt::format("{}{}{}{}{}", code, code.empty() ? "" : ": ", text_at(problem, "/text"), hint.empty() ? "" : "\n", hint);
}

// The connector list has the sum, and a connector's own status has the parts.
bool has_delivered(const json::object& reported) {
  if (reported.contains("out")) return reported.at("out") != 0;
  if (reported.at("source").is_object()) return reported.at("source").at("appended") != 0;
  const auto delivered = [](const json::value& partition) { return partition.at("accounting").at("delivered") != 0; };
  return std::ranges::any_of(reported.at("partitions").as_array(), delivered);
}

// Returns why the connector cannot make progress, or an empty string.
std::string failure_trace(const json::value& reported) {
  if (std::string rejected = text_at(reported, "/config_rejected"); !rejected.empty()) return rejected;
  if (text_at(reported, "/health") == "failing") return trace_of(reported.at("health_cause"));
  const std::string state = text_at(reported, "/state");
  // The last error may be older than this state. The times have a fixed width.
  const std::string failed_at = text_at(reported, "/last_error/at");
  const bool never_worked = state == "retrying" && !has_delivered(reported.as_object());
  const bool is_current = state == "error" || never_worked || (state == "connecting" && failed_at >= text_at(reported, "/since"));
  return is_current && !failed_at.empty() ? trace_of(reported.at("last_error")) : std::string();
}

json::object instance_status_json(json::object status, const ConnectState& state) {
  status["state"] = state.state;
  if (!state.trace.empty()) status["trace"] = state.trace;
  status["worker_id"] = state.worker_id;
  return status;
}

}  // namespace

ConnectState connect_state(const StoredConnector& connector, const json::value& reported, std::string_view address) {
  const std::string node = text_at(reported, "/node");
  ConnectState out{.worker_id = node.empty() ? std::string(address) : node + std::string(address.substr(address.rfind(':')))};
  const std::string state = text_at(reported, "/state");
  const bool runs_nowhere = state.empty() || state == "stopped";
  if (connector.is_stopped() && (runs_nowhere || state == "error")) {
    out.state = "STOPPED";
  } else if (runs_nowhere) {
    return out;
  } else if (state == "paused") {
    out.state = "PAUSED";
  } else if (out.trace = failure_trace(reported); !out.trace.empty()) {
    out.state = kFailedState;
  } else if (state != "starting" && state != "connecting") {
    out.state = "RUNNING";
  }
  return out;
}

json::object task_status_json(const ConnectState& state) {
  return instance_status_json(json::object({{"id", 0}}, 4), state);
}

json::object connector_status_json(const StoredConnector& connector, const ConnectState& state) {
  json::array tasks;
  if (state.state != "STOPPED") tasks.emplace_back(task_status_json(state));
  return {{"name", connector.submitted.name},
          {"connector", instance_status_json({}, state)},
          {"tasks", std::move(tasks)},
          {"type", connector.submitted.is_source ? "source" : "sink"}};
}

}  // namespace sluice::connect
