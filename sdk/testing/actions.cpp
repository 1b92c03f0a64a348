// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/actions.hpp>

#include <memory>

#include <sluice/json_document.hpp>

#include "test_batch.hpp"

namespace sluice::testing {
namespace {

constexpr sluice_call kActionCall{sizeof(sluice_call), 1, SLUICE_NO_DEADLINE};

bool is_json_object(std::string_view text) {
  JsonDocument document;
  try {
    return document.parse(text).kind() == JsonKind::kObject;
  } catch (const RecordError&) {
    return false;
  }
}

template <typename Run>
ActionReport checked_action(TestHost& host, const void* table, const ActionRequest& request, bool cancelled, Run run) {
  if (table == nullptr) throw ContractViolation("an action of a connector that has no actions");
  if (request.arguments.size() > SLUICE_ACTION_ARGUMENTS_MAX_BYTES || !is_json_object(request.arguments)) {
    throw ContractViolation("the arguments of an action are too large or not a JSON object");
  }
  CallMemory memory;
  OutcomeCollector failure(host);
  ActionReport report;
  const sluice_action_request abi{sizeof(sluice_action_request), 0, memory.text(request.name), memory.text(request.arguments)};
  const sluice_bytes_writer out{sizeof(sluice_bytes_writer), 0, &report.result,
                                [](void* host_data, const void* ptr, std::uint64_t len) -> sluice_status {
                                  auto& result = *static_cast<std::string*>(host_data);
                                  if (len > SLUICE_ACTION_RESULT_MAX_BYTES - result.size()) return SLUICE_FAILED;
                                  result.append(static_cast<const char*>(ptr), len);
                                  return SLUICE_OK;
                                }};
  const sluice_status status = run(*static_cast<const sluice_instance_actions*>(table), abi, out, failure.abi());
  report.failure = checked_status(host, "an action", status, failure.take(), cancelled);
  if (report.failure) {
    report.result.clear();
  } else if (!is_json_object(report.result)) {
    throw ContractViolation("the result of action " + std::string(request.name) + " is not a JSON object: " + report.result);
  }
  return report;
}

template <typename Instance>
ActionReport detached_on(TestHost& host, const Instance* created, std::string_view config_json, const ActionRequest& request) {
  const std::unique_ptr<void, void (*)(void*)> self(created->self, created->destroy);
  return checked_action(host, created->get_extension(self.get(), SLUICE_EXTENSION_ACTIONS), request, false,
                        [&](const auto& table, const auto& abi, const auto& out, const auto* failure) {
                          return table.run_detached(self.get(), &kActionCall, abi_text(config_json), &abi, &out, failure);
                        });
}

}  // namespace

ActionReport run_instance_action(TestHost& host, const void* table, void* self, const ActionRequest& request, bool cancelled) {
  return checked_action(host, table, request, cancelled, [&](const auto& actions, const auto& abi, const auto& out, const auto* failure) {
    return actions.run(self, &kActionCall, &abi, &out, failure);
  });
}

ActionReport run_detached_action(TestHost& host, const detail::Registration& registration, std::string_view config_json,
                                 const ActionRequest& request) {
  if (registration.descriptor.kind == SLUICE_KIND_SINK) {
    return detached_on(host, detail::create_sink(registration, host.table()), config_json, request);
  }
  return detached_on(host, detail::create_source(registration, host.table()), config_json, request);
}

}  // namespace sluice::testing
