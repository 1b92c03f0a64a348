// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.hpp"
#include "runtime/plugin/host_table.hpp"

namespace sluice::pipeline {

// The action that sluice/connector/resource_check.hpp describes.
inline constexpr std::string_view kCheckResourcesAction = "check_resources";
// The condition of a connector for which that action fails.
inline constexpr std::string_view kCheckFailedCode = "pipeline.check_failed";

struct ResourceReport {
  std::vector<plugin::Condition> conditions{};  // without `since`
  std::vector<plugin::PluginMetric> gauges{};
};

// Parses the action's result. Texts are cleaned, cut and masked, and entries beyond the limits of an instance are dropped.
[[nodiscard]] Result<ResourceReport> parse_resource_report(std::string_view json, std::span<const std::string> secrets);

}  // namespace sluice::pipeline
