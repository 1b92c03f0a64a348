// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/health/resource_findings.hpp"

#include <algorithm>
#include <utility>

namespace sluice::pipeline {
namespace {

const plugin::Condition* find_same_condition(const std::vector<plugin::Condition>& conditions, const plugin::Condition& wanted) {
  const auto found = std::ranges::find_if(
      conditions, [&](const plugin::Condition& each) { return each.code == wanted.code && each.subject == wanted.subject; });
  return found == conditions.end() ? nullptr : &*found;
}

}  // namespace

void ResourceFindings::replace(std::vector<plugin::Condition>& current, std::vector<plugin::Condition> next, TimestampUs now) const {
  for (plugin::Condition& condition : next) {
    const plugin::Condition* const known = find_same_condition(current, condition);
    condition.since = known != nullptr ? known->since : now;
    if (known == nullptr && condition.severity != plugin::Severity::kInfo) log_.warn("{} [{}]", condition.text, condition.code);
  }
  current = std::move(next);
}

void ResourceFindings::set_certificates(std::vector<plugin::Condition> conditions, TimestampUs now) {
  const std::lock_guard lock(mutex_);
  replace(certificates_, std::move(conditions), now);
}

void ResourceFindings::set_report(ResourceReport report, bool is_running, TimestampUs now) {
  const std::lock_guard lock(mutex_);
  replace(report_.conditions, std::move(report.conditions), now);
  report_.gauges = std::move(report.gauges);
  overrides_gauges_ = !is_running;
  failure_.clear();
}

void ResourceFindings::set_failure(const std::string& reason, TimestampUs now) {
  const std::lock_guard lock(mutex_);
  replace(failure_,
          {{.code = std::string(kCheckFailedCode),
            .severity = plugin::Severity::kInfo,
            .text = "the check of its resources failed: " + reason}},
          now);
}

void ResourceFindings::note_state_change() {
  const std::lock_guard lock(mutex_);
  overrides_gauges_ = false;
  failure_.clear();
}

bool ResourceFindings::needs_recheck() const {
  const std::lock_guard lock(mutex_);
  return !report_.conditions.empty() || !failure_.empty();
}

void ResourceFindings::add_to(ConnectorStatus& status) const {
  const std::lock_guard lock(mutex_);
  for (const auto* const conditions : {&certificates_, &report_.conditions, &failure_}) {
    for (const plugin::Condition& condition : *conditions) {
      if (find_same_condition(status.conditions, condition) == nullptr) status.conditions.push_back(condition);
      status.resource_conditions.push_back(condition);
    }
  }
  for (const plugin::PluginMetric& gauge : report_.gauges) {
    const auto own = std::ranges::find(status.plugin_metrics, gauge.name, &plugin::PluginMetric::name);
    if (own == status.plugin_metrics.end()) {
      status.plugin_metrics.push_back(gauge);
    } else if (overrides_gauges_ && status.state != State::kRunning && !own->is_counter) {
      own->value = gauge.value;
    }
  }
}

}  // namespace sluice::pipeline
