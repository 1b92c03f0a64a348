// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/health/resource_report.hpp"

#include <stdexcept>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/text.hpp"

namespace sluice::pipeline {
namespace {

plugin::Condition reported_condition(const boost::json::object& item, std::span<const std::string> secrets) {
  const auto text = [&](std::string_view name, std::size_t bytes_max) {
    const boost::json::value* const found = item.if_contains(name);
    return found == nullptr ? std::string() : clean_text(found->as_string(), bytes_max, secrets);
  };
  plugin::Condition condition{.code = text("code", plugin::kOutcomeCodeBytesMax),
                              .subject = text("subject", plugin::kConditionSubjectBytesMax),
                              .text = text("text", plugin::kOutcomeTextBytesMax),
                              .hint = text("hint", plugin::kOutcomeTextBytesMax)};
  if (condition.code.empty()) throw std::invalid_argument("a condition has no code");
  const boost::json::value* const severity = item.if_contains("severity");
  for (const plugin::Severity each : {plugin::Severity::kInfo, plugin::Severity::kError}) {
    if (severity != nullptr && std::string_view(severity->as_string()) == plugin::to_string(each)) condition.severity = each;
  }
  return condition;
}

bool is_reported_gauge_name(std::string_view name) {
  return !name.empty() && name.size() <= plugin::kPluginMetricNameBytesMax &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

}  // namespace

Result<ResourceReport> parse_resource_report(std::string_view json, std::span<const std::string> secrets) {
  try {
    const boost::json::object root = boost::json::parse(json).as_object();
    ResourceReport report;
    if (const boost::json::value* const conditions = root.if_contains("conditions")) {
      for (const boost::json::value& item : conditions->as_array()) {
        if (report.conditions.size() < SLUICE_CONDITIONS_MAX) report.conditions.push_back(reported_condition(item.as_object(), secrets));
      }
    }
    if (const boost::json::value* const gauges = root.if_contains("gauges")) {
      for (const auto& gauge : gauges->as_object()) {
        if (!is_reported_gauge_name(gauge.key())) throw std::invalid_argument("a gauge has an invalid name");
        if (report.gauges.size() < plugin::kPluginMetricsMax)
          report.gauges.push_back({.name = std::string(gauge.key()), .value = gauge.value().to_number<double>()});
      }
    }
    return report;
  } catch (const boost::system::system_error& error) {
    return fail(sluice::Errc::kDecode, fmt::format("its result is invalid: {}", error.code().message()));
  } catch (const std::exception& error) {
    return fail(sluice::Errc::kDecode, fmt::format("its result is invalid: {}", error.what()));
  }
}

}  // namespace sluice::pipeline
