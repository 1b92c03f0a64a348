// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/bounded_bytes.hpp"
#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/isolation/served.hpp"

namespace sluice::isolation {

std::int32_t serve_action(const void* extension, void* self, const sluice_call& call, ByteReader& in, ByteWriter& out,
                          plugin::OutcomeSlot& outcome) {
  std::uint8_t is_detached = 0;
  sluice_text config{};
  sluice_action_request request{.struct_size = sizeof(sluice_action_request), .reserved = 0, .name = {}, .arguments = {}};
  if (!get(in, is_detached) || !get(in, config) || !get(in, request.name) || !get(in, request.arguments)) return kUnreadable;
  const auto* const table = static_cast<const sluice_instance_actions*>(extension);
  plugin::BoundedBytes result(SLUICE_ACTION_RESULT_MAX_BYTES);
  std::int32_t status = SLUICE_FAILED;
  if (table == nullptr || !plugin::is_complete(*table)) {
    outcome.outcome() = plugin::contract_violation(std::string(plugin::kNoActionsTable));
  } else if (is_detached != 0) {
    status = table->run_detached(self, &call, config, &request, result.writer(), outcome.writer());
  } else {
    status = table->run(self, &call, &request, result.writer(), outcome.writer());
  }
  if (result.refused() && status == SLUICE_OK) {
    outcome.outcome() = plugin::contract_violation(std::string(plugin::kActionResultRefused));
    status = SLUICE_FAILED;
  }
  out.put_sized(Bytes(result.take()));
  return status;
}

}  // namespace sluice::isolation
