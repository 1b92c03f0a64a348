// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/health/health.hpp"

#include <utility>

#include <fmt/format.h>

#include "runtime/config/loader.hpp"

namespace sluice::pipeline {
namespace {

// The last error is history, unless the state follows from it.
HealthReport with_last_error(Health health, const ConnectorStatus& status) {
  if (status.last_error && status.state != State::kStopping) {
    return {health, status.last_error->code, status.last_error->text, status.last_error->hint};
  }
  return {.health = health, .text = fmt::format("the connector is {}", to_string(status.state))};
}

HealthReport stall_report(const ConnectorStatus& status) {
  for (const PartitionStatus& partition : status.partitions) {
    if (partition.problem) return {Health::kFailing, partition.problem->code, partition.problem->text, partition.problem->hint};
  }
  for (const plugin::Condition& condition : status.conditions) {
    if (holds_source_back(condition)) return {Health::kFailing, condition.code, condition.text, condition.hint};
  }
  if (status.last_error && status.last_error->at >= status.last_success_at) return with_last_error(Health::kFailing, status);
  return {.health = Health::kFailing, .text = "pending work has made no progress for `stall_after`"};
}

HealthReport health_of_state(const ConnectorStatus& status) {
  switch (status.state) {
    case State::kRunning:
      return {};
    case State::kPaused:
      return {.health = Health::kInactive, .text = "the connector is paused"};
    case State::kStopped:
      return {.health = Health::kInactive, .text = status.enabled ? "the connector is stopped" : "the connector is disabled"};
    case State::kStalled:
      return stall_report(status);
    case State::kError:
      if (!status.next_retry_at) return with_last_error(Health::kFailing, status);
      break;
    case State::kStarting:
    case State::kConnecting:
    case State::kRetrying:
    case State::kStopping:
      break;
  }
  return with_last_error(status.recovery_is_overdue ? Health::kFailing : Health::kWaiting, status);
}

}  // namespace

std::string_view to_string(Health health) {
  constexpr std::array<std::string_view, kHealths.size()> kNames{"healthy", "inactive", "waiting", "warning", "failing"};
  return kNames[static_cast<std::size_t>(health)];
}

HealthReport health_of(const ConnectorStatus& status) {
  HealthReport report = health_of_state(status);
  for (const plugin::Condition& condition : status.conditions) {
    if (condition.severity == plugin::Severity::kInfo) continue;
    const Health health = condition.severity == plugin::Severity::kError ? Health::kFailing : Health::kWarning;
    if (health > report.health) report = {health, condition.code, condition.text, condition.hint};
  }
  for (const plugin::TableStatus& table : status.tables) {
    if (!table.is_held() || report.health == Health::kFailing) continue;
    report = {Health::kFailing, "", fmt::format("table {} is held{}{}", table.name, table.text.empty() ? "" : ": ", table.text),
              table.hint};
  }
  if (!status.config_rejected.empty() && report.health < Health::kWarning) {
    report = {Health::kWarning, "config.rejected", status.config_rejected, config::rejection_hint(status.config_rejected)};
  }
  return report;
}

}  // namespace sluice::pipeline
