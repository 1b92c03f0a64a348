// SPDX-License-Identifier: Apache-2.0
// The host's side of sluice.actions/1.
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <fmt/format.h>
#include <sluice/abi/actions.h>

#include "runtime/base/text.hpp"
#include "runtime/plugin/bounded_bytes.hpp"
#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/instance.hpp"

namespace sluice::plugin {
namespace {

// Masks the secrets in every string value. Returns whether it found one.
bool mask_strings(boost::json::value& value, const std::vector<std::string>& secrets) {
  bool found = false;
  if (auto* const object = value.if_object()) {
    for (auto& member : *object) found = mask_strings(member.value(), secrets) || found;
  } else if (auto* const array = value.if_array()) {
    for (auto& item : *array) found = mask_strings(item, secrets) || found;
  } else if (auto* const string = value.if_string()) {
    const std::string_view text(string->data(), string->size());
    const std::string masked = mask_data(text, secrets);
    found = masked != text;
    if (found) *string = masked;
  }
  return found;
}

CallResult<std::string> checked_result(const ActionCall& action, std::string_view text, const std::vector<std::string>& secrets) {
  boost::json::error_code error;
  boost::json::value parsed = boost::json::parse(boost::json::string_view(text.data(), text.size()), error);
  if (error || !parsed.is_object()) {
    return std::unexpected(contract_violation(fmt::format("the result of action '{}' is not a JSON object", action.name)));
  }
  // The plugin's own text keeps numbers exact.
  return mask_strings(parsed, secrets) ? boost::json::serialize(parsed) : std::string(text);
}

// Takes the core because an abandoned instance may be gone when its call returns.
CallResult<std::string> call_action(InstanceCore& core, const ActionCall& action, std::optional<std::string_view> detached_config,
                                    const CallOptions& call) {
  BoundedBytes result(SLUICE_ACTION_RESULT_MAX_BYTES);
  const sluice_instance_actions* table = nullptr;
  const auto done = core.simple_call_unless_cancelled("act", [&](const sluice_outcome_writer* failure) -> sluice_status {
    table = static_cast<const sluice_instance_actions*>(core.plugin_extension(SLUICE_EXTENSION_ACTIONS));
    if (table == nullptr || !is_complete(*table)) return SLUICE_OK;
    const sluice_call abi_call = InstanceCore::call_of(call);
    const sluice_action_request request{.struct_size = sizeof(sluice_action_request),
                                        .reserved = 0,
                                        .name = {action.name.data(), action.name.size()},
                                        .arguments = {action.arguments.data(), action.arguments.size()}};
    if (!detached_config) return table->run(core.plugin_self(), &abi_call, &request, result.writer(), failure);
    return table->run_detached(core.plugin_self(), &abi_call, {detached_config->data(), detached_config->size()}, &request, result.writer(),
                               failure);
  });
  if (!done) return std::unexpected(done.error());
  if (table == nullptr || !is_complete(*table)) return std::unexpected(contract_violation(std::string(kNoActionsTable)));
  if (result.refused()) return std::unexpected(contract_violation(std::string(kActionResultRefused)));
  return checked_result(action, as_text(result.take()), core.host().secrets());
}

}  // namespace

CallResult<std::string> Instance::act(const ActionCall& action, const CallOptions& call) {
  return call_action(*core_, action, std::nullopt, call);
}

CallResult<std::string> Instance::act_detached(std::string_view config_json, const ActionCall& action, const CallOptions& call) {
  return call_action(*core_, action, config_json, call);
}

}  // namespace sluice::plugin
