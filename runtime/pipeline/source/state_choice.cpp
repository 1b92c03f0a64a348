// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/state_choice.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/abi/secret_state.h>

#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/source/position_origin.hpp"
#include "runtime/pipeline/source/state_import.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::pipeline {

Result<void> choose_state(const store::Store& store, const config::ConnectorConfig& config, Epoch placement, StateChoice choice,
                          bool& needs_restart) {
  if (config.type != config::ConnectorType::kSource)
    return fail(sluice::Errc::kInvalidArgument, fmt::format("{} is a sink and has no state; use `sluice connector seek`", config.key));
  // An offline partition may hold the only state.
  for (const config::StreamConfig& stream : config.streams) {
    const auto topic = store.topics.describe_topic(stream.name);
    if (!topic) continue;
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (partition.refused) return fail(*partition.refused);
    }
  }
  SLUICE_TRY(const SourceStates known, newest_source_states(store, config));
  if (known.newest.empty()) return {};
  if (choice == StateChoice::kKeep) {
    needs_restart = true;
    return adopt_origin(store, config);
  }
  SLUICE_CHECK(keep_slot_claim(store, config));
  ImportedStates blank;
  for (const auto& [split, state] : known.newest) blank.try_emplace(split);
  return import_states(store, config, placement, blank, needs_restart);
}

Result<void> keep_slot_claim(const store::Store& store, const config::ConnectorConfig& config) {
  if (!config.plugin.contains("postgres_cdc_source")) return {};
  SLUICE_TRY(const SourceStates known, newest_source_states(store, config));
  SecretStore secrets(store, config.key);
  SLUICE_TRY(const bool has_claim, secrets.exists());
  if (has_claim || std::ranges::all_of(known.newest, [](const auto& split) { return split.second.bytes.empty(); })) return {};
  const auto stored = secrets.serve({.operation = SLUICE_SECRET_REPLACE, .name = "slot_claim", .value = "claim of a discarded state"});
  if (!stored) return fail(sluice::Errc::kInternal, stored.error());
  return {};
}

}  // namespace sluice::pipeline
