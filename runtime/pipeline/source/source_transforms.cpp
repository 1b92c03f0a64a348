// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/source_transforms.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

plugin::AppendAnswer SourceTransforms::append(const RecordView& record, std::uint32_t output, std::optional<PartitionIndex> partition) {
  if (!batch_.has_partition(output, partition.value_or(PartitionIndex(0)))) return plugin::AppendAnswer::kInvalid;
  inputs_.push_back({.record = Record::copy_of(record), .output = output, .partition = partition});
  // The ids of split records derive from this one.
  if (record.id == U128{}) inputs_.back().record.id = batch_.next_id();
  return plugin::AppendAnswer::kOk;
}

plugin::CallResult<std::uint32_t> SourceTransforms::route(std::uint32_t output, std::string_view topic) {
  auto routed = batch_.route(output, topic);
  if (routed) routed_from_.try_emplace(*routed, output);
  return routed;
}

PolledRecords SourceTransforms::take() {
  const std::vector<Input> inputs = std::exchange(inputs_, {});
  std::vector<RecordView> records;
  std::vector<std::string_view> topics;
  for (const Input& input : inputs) {
    records.push_back(input.record.view());
    topics.emplace_back(batch_.topic_of(input.output));
  }
  const auto results = transformer_.run(records, topics);
  std::uint32_t stored = 0;
  std::uint64_t delivered = 0;
  std::uint64_t filtered = 0;
  std::uint64_t bytes = 0;
  for (; results && stored < results->size(); ++stored) {
    const RecordOutputs& outputs = *(*results)[stored];
    if (!store(inputs[stored], outputs)) break;
    if (outputs.filtered()) ++filtered;
    if (!outputs.parts.empty()) ++delivered;
    bytes += outputs.bytes;
  }
  PolledRecords polled = batch_.take();
  polled.records = delivered;
  polled.filtered = filtered;
  polled.incomplete = stored < inputs.size();
  if (!results) {
    polled.back_off = to_outcome(results.error());
  } else if (polled.incomplete) {
    records_max_ = std::max(stored / 2, 1U);
  } else if (stored > 0 && bytes < kTransformedBytesMax / 4) {
    records_max_ = std::min(records_max_ * 2, configured_max_);
  }
  return polled;
}

bool SourceTransforms::store(const Input& input, const RecordOutputs& outputs) {
  if (outputs.failure) return batch_.refuse(input.record.view(), input.output, *outputs.failure) == plugin::AppendAnswer::kOk;
  const auto routed = routed_from_.find(input.output);
  const std::uint32_t configured = routed == routed_from_.end() ? input.output : routed->second;
  // A record that would exceed the topic limit fails before any of its parts is added.
  for (const RecordOutputs::Part& part : outputs.parts) {
    if (!part.topic) continue;
    const auto opened = batch_.open_route(configured, *part.topic);
    if (opened) continue;
    if (!opened.error().is(sluice::Errc::kInvalidArgument)) break;
    plugin::Outcome why =
        refused(plugin::OutcomeClass::kPermanent, "pipeline.transform_failed",
                fmt::format("route to '{}': {}", *part.topic, opened.error().message()), "Route by a field with fewer distinct values.");
    why.scope = plugin::Scope::kRecord;
    return batch_.refuse(input.record.view(), input.output, why) == plugin::AppendAnswer::kOk;
  }
  return std::ranges::all_of(outputs.parts, [&](const RecordOutputs::Part& part) {
    if (!part.topic) return batch_.append(part.record.view(), input.output, input.partition) == plugin::AppendAnswer::kOk;
    const auto output = batch_.route(configured, *part.topic);
    return output && batch_.append(part.record.view(), *output, std::nullopt) == plugin::AppendAnswer::kOk;
  });
}

}  // namespace sluice::pipeline
