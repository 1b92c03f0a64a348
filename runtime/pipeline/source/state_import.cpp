// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/state_import.hpp"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "runtime/pipeline/source/position_origin.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::pipeline {
namespace {

// Before anybody is fenced.
Result<void> check_states(const std::string& key, const ImportedStates& states, const SourceStates& known) {
  if (states.empty()) return fail(sluice::Errc::kInvalidArgument, "there is no state to import");
  const auto has_splits = [](const auto& by_split) { return !by_split.empty() && !by_split.rbegin()->first.empty(); };
  if (!known.newest.empty() && has_splits(states) != has_splits(known.newest)) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{} {}, but the imported states come from a source that {}", key,
                            has_splits(states) ? "has no splits" : "has splits", has_splits(states) ? "has splits" : "has none"));
  }
  for (const auto& [split, state] : states) {
    SLUICE_CHECK(partition::validate(client::SourceState{
        .connector = partition::source_name(key, split), .writer_version = state.writer_version, .bytes = state.bytes}));
  }
  return {};
}

// An older session could still store a state in any partition: it is fenced in all of them first.
Result<void> import_state(const store::Store& store, const std::vector<client::PartitionRef>& partitions, const store::BeginSource& owner,
                          const ImportedState& imported) {
  client::SourceState next;
  std::uint64_t taken = 0;     // sequences that count no more
  std::optional<Epoch> epoch;  // in the partition that gets the state
  for (const client::PartitionRef partition : partitions) {
    SLUICE_TRY(const client::BegunSource begun, store.states.begin_source(partition, owner));
    if (!epoch) epoch = begun.epoch;
    if (begun.state && begun.state->sequence > next.sequence) next = *begun.state;
    taken = std::max(taken, begun.forgotten_sequence);
  }
  next.connector = owner.source;
  next.sequence = std::max(next.sequence, taken) + 1;
  next.state_version = imported.state_version;
  next.writer_version = imported.writer_version;
  next.bytes = imported.bytes;
  client::AppendBatch batch;
  SLUICE_CHECK(batch.set_state(std::move(next), *epoch));
  SLUICE_TRY([[maybe_unused]] const client::AppendResult stored, store.writer.append(partitions.front(), std::move(batch)));
  return {};
}

}  // namespace

Result<void> import_states(const store::Store& store, const config::ConnectorConfig& config, Epoch placement, const ImportedStates& states,
                           bool& begun) {
  if (config.type != config::ConnectorType::kSource)
    return fail(sluice::Errc::kInvalidArgument, fmt::format("{} is a sink; only sources have a state", config.key));
  SLUICE_TRY(const SourceStates known, newest_source_states(store, config));
  SLUICE_CHECK(check_states(config.key, states, known));
  std::vector<client::PartitionRef> partitions;
  for (const config::StreamConfig& stream : config.streams) {
    SLUICE_TRY(const client::TopicInfo topic, store.topics.describe_topic(stream.name));
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused) return fail(*partition.refused);
      partitions.push_back(partition.ref);
    }
  }
  begun = true;
  for (const auto& [split, state] : states)
    SLUICE_CHECK(import_state(store, partitions, {partition::source_name(config.key, split), placement}, state));
  return adopt_origin(store, config);
}

}  // namespace sluice::pipeline
