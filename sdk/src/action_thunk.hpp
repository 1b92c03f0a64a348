// SPDX-License-Identifier: Apache-2.0
// The actions extension of sink and source instances.
#pragma once

#include <algorithm>
#include <string>

#include <sluice/abi/actions.h>
#include <sluice/plugin.hpp>

#include "thunk.hpp"

namespace sluice::detail {

// Calls `act` if the connector declares the action with this kind, and writes its result.
template <typename Instance, typename Act>
sluice_status run_action(Instance& instance, std::int32_t kind, const sluice_call& call, const sluice_action_request& abi,
                         const sluice_bytes_writer& out, const sluice_outcome_writer* failure, Act act) noexcept {
  const auto body = [&] {
    const ActionRequest request{.name = view(abi.name), .arguments = view(abi.arguments)};
    const auto actions = instance.registration->actions;
    const auto is_requested = [&](const sluice_action& action) { return action.kind == kind && request.name == action.name; };
    if (std::none_of(actions.begin(), actions.end(), is_requested)) {
      throw RecordError("action.unknown", std::string(instance.registration->descriptor.id) + " has no " +
                                              (kind == SLUICE_ACTION_INSTANCE ? "instance" : "detached") + " action \"" +
                                              std::string(request.name) + '"');
    }
    const std::string result = act(request);
    if (out.write(out.host_data, result.data(), result.size()) != SLUICE_OK) {
      throw FatalError("action.result_too_large", "the action's result of " + std::to_string(result.size()) + " bytes is above the limit");
    }
  };
  // Not report_to(): scope record must survive, because it marks invalid arguments.
  const auto report = [failure](const sluice_outcome& outcome) noexcept { failure->fail(failure->host_data, &outcome); };
  return guarded("an action", instance.context, call, [&] { with_library_errors("an action", body); }, report);
}

// Returns null if the connector has no actions. `Instance` has `registration`, `context` and `opened()`.
template <typename Instance>
[[nodiscard]] const sluice_instance_actions* actions_table(const Instance& of) {
  static constexpr sluice_instance_actions kTable{
      .struct_size = sizeof(sluice_instance_actions),
      .reserved = 0,
      .run =
          [](void* self, const sluice_call* call, const sluice_action_request* abi, const sluice_bytes_writer* out,
             const sluice_outcome_writer* failure) noexcept {
            auto& instance = *static_cast<Instance*>(self);
            return run_action(instance, SLUICE_ACTION_INSTANCE, *call, *abi, *out, failure,
                              [&](const ActionRequest& request) { return instance.registration->act(&instance.opened(), request); });
          },
      .run_detached =
          [](void* self, const sluice_call* call, sluice_text config_json, const sluice_action_request* abi, const sluice_bytes_writer* out,
             const sluice_outcome_writer* failure) noexcept {
            auto& instance = *static_cast<Instance*>(self);
            return run_action(instance, SLUICE_ACTION_DETACHED, *call, *abi, *out, failure, [&](const ActionRequest& request) {
              return instance.registration->act_detached(view(config_json), instance.context, request);
            });
          }};
  return of.registration->actions.empty() ? nullptr : &kTable;
}

}  // namespace sluice::detail
