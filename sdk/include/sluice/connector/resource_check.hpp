// SPDX-License-Identifier: Apache-2.0
// A periodic check of what a connector depends on, such as a replication slot or a quota. Add one of the two actions to kActions, and
// return ResourceReport::json() from it. The daemon shows each report until the next one, and also checks a paused connector.
//
//   static constexpr std::array kActions{sluice::kCheckResources};
//   static std::string act_detached(const Config& config, sluice::Context& context, const sluice::ActionRequest&) {
//     sluice::ResourceReport report;
//     report.gauges["free_bytes"] = free_bytes(config, context);
//     if (report.gauges["free_bytes"] < 1e9) report.conditions.push_back({.code = "acme.quota", .text = "less than 1 GB is free"});
//     return report.json();
//   }
//
// A check must change nothing, and is cancelled after 15 seconds. An error keeps the last report, and does not stop the connector.
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include <sluice/connector/action.hpp>
#include <sluice/context.hpp>
#include <sluice/json_writer.hpp>

namespace sluice {

// Runs every 5 minutes while the connector is running. Runs every 20 seconds in any other state, and while it reports a condition.
inline constexpr Action kCheckResources{"check_resources", "Checks the resources that the connector uses", ActionKind::kDetached, false};
// Runs every 20 seconds while the connector is open. Use it for a check that needs the instance's connection or file.
inline constexpr Action kCheckOpenResources{kCheckResources.name, kCheckResources.summary, ActionKind::kInstance, false};

struct ResourceReport {
  std::vector<Condition> conditions = {};
  // Named as for Context::gauge. The instance's gauge of the same name takes precedence while the connector is running.
  std::map<std::string, double> gauges = {};

  [[nodiscard]] std::string json() const {
    std::string out;
    JsonWriter writer(out);
    writer.begin_object().key("conditions").begin_array();
    for (const Condition& each : conditions) {
      const char* const unless_info = each.severity == Severity::kError ? "error" : "warning";
      writer.begin_object().key("code").string(each.code).key("subject").string(each.subject);
      writer.key("severity").string(each.severity == Severity::kInfo ? "info" : unless_info);
      writer.key("text").string(each.text).key("hint").string(each.hint).end_object();
    }
    writer.end_array().key("gauges").begin_object();
    for (const auto& [name, value] : gauges) writer.key(name).number(value);
    writer.end_object().end_object();
    return out;
  }
};

}  // namespace sluice
