// SPDX-License-Identifier: Apache-2.0
// Whether the table of an instance has all that this host calls. Pure.
#pragma once

#include <string_view>

#include <sluice/abi/actions.h>
#include <sluice/abi/blocks.h>
#include <sluice/abi/sink.h>
#include <sluice/abi/source.h>
#include <sluice/abi/splits.h>

namespace sluice::plugin {

[[nodiscard]] inline bool is_complete(const sluice_sink& sink) {
  return sink.struct_size >= sizeof(sluice_sink) && sink.open && sink.assign && sink.write && sink.flush && sink.revoke && sink.close &&
         sink.destroy && sink.cancel && sink.get_extension;
}

[[nodiscard]] inline bool is_complete(const sluice_source& source) {
  return source.struct_size >= sizeof(sluice_source) && source.migrate_state && source.open && source.poll && source.on_result &&
         source.pause && source.resume && source.close && source.destroy && source.cancel && source.get_extension;
}

[[nodiscard]] inline bool is_complete(const sluice_source_splits& splits) {
  return splits.struct_size >= sizeof(sluice_source_splits) && splits.list && splits.assign;
}

[[nodiscard]] inline bool is_complete(const sluice_instance_actions& actions) {
  return actions.struct_size >= sizeof(sluice_instance_actions) && actions.run && actions.run_detached;
}

// Contract violations of an action, in the daemon and in a plugin's process.
inline constexpr std::string_view kNoActionsTable =
    "the connector declares actions but has no complete table for " SLUICE_EXTENSION_ACTIONS;
inline constexpr std::string_view kActionResultRefused = "the action wrote null, or more than the limit, and ignored the error";

[[nodiscard]] inline bool is_complete(const sluice_sink_blocks& table) {
  return table.struct_size >= sizeof table && table.takes_blocks != nullptr && table.write_blocks != nullptr;
}

}  // namespace sluice::plugin
