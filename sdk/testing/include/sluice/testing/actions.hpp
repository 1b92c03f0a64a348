// SPDX-License-Identifier: Apache-2.0
// Runs a connector's actions as a host does. Tests use `act` of the drivers and `act_detached` of SourceOf and SinkOf.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/plugin.hpp>
#include <sluice/testing/test_host.hpp>

namespace sluice::testing {

struct ActionReport {
  std::string result;  // a JSON object; empty after a failure
  std::optional<Outcome> failure;
};

// `table` is the instance's side of the actions extension. Both functions throw ContractViolation if the connector has no actions, or if
// the arguments or the result are not a JSON object within the ABI's limits.
[[nodiscard]] ActionReport run_instance_action(TestHost& host, const void* table, void* self, const ActionRequest& request, bool cancelled);
// Creates an instance for the call, so it may run on any thread while a driver uses the same host.
[[nodiscard]] ActionReport run_detached_action(TestHost& host, const detail::Registration& registration, std::string_view config_json,
                                               const ActionRequest& request);

}  // namespace sluice::testing
