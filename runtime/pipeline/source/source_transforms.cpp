// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/source_transforms.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "runtime/pipeline/failure.hpp"
#include "runtime/transform/chain.hpp"
#include "runtime/transform/events/event_rule.hpp"

namespace sluice::pipeline {
namespace {

// The source holds a poll as input and as output, and a sink holds a whole entry in memory.
constexpr std::uint64_t kGrownPollBytes = 1ULL << 20;

}  // namespace

plugin::AppendAnswer SourceTransforms::append(const RecordView& record, std::uint32_t output, std::optional<PartitionIndex> partition) {
  if (!batch_.has_partition(output, partition.value_or(PartitionIndex(0)))) return plugin::AppendAnswer::kInvalid;
  const bool has_grown = records_max_ > usual_max_ && passed_ + inputs_.size() >= usual_max_;
  if (has_grown && input_bytes_ >= kGrownPollBytes) return plugin::AppendAnswer::kFull;
  if (only_splits_ && inputs_.empty() && !transform::starts_like_array(record)) {
    const plugin::AppendAnswer answer = batch_.append(record, output, partition);
    if (answer != plugin::AppendAnswer::kOk) return answer;
    ++passed_;
    input_bytes_ += record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size() + record.headers.encoded().size();
    return answer;
  }
  const auto copy = [this](Bytes bytes) {
    input_bytes_ += bytes.size();
    return as_bytes(arena_.copy(as_text(bytes)));
  };
  inputs_.push_back({.output = output, .partition = partition});
  streams_.emplace_back(batch_.stream_of(configured_output(output)));
  topics_.emplace_back(batch_.topic_of(output));
  RecordView& kept = records_.emplace_back(record);
  kept.key = record.key.transform(copy);
  kept.payload = record.payload.transform(copy);
  kept.headers = HeadersView::from_checked(copy(record.headers.encoded()));
  // The ids of split records derive from this one.
  if (record.id == U128{}) kept.id = batch_.next_id();
  return plugin::AppendAnswer::kOk;
}

plugin::CallResult<std::uint32_t> SourceTransforms::route(std::uint32_t output, std::string_view topic) {
  auto routed = batch_.route(output, topic);
  if (routed) routed_from_.try_emplace(*routed, output);
  return routed;
}

PolledRecords SourceTransforms::take() {
  std::uint32_t stored = passed_;
  std::uint64_t filtered = 0;
  std::uint64_t delivered = passed_;
  std::uint64_t bytes = 0;
  const auto ran = transformer_.stream({records_, streams_, topics_}, [&](std::size_t index, const OutputViews& outputs) {
    if (!store(index, outputs)) return false;
    ++stored;
    if (outputs.parts.empty() && !outputs.failure) ++filtered;
    if (!outputs.parts.empty()) ++delivered;
    bytes += outputs.bytes;
    return true;
  });
  PolledRecords polled = batch_.take();
  polled.records = delivered;
  polled.filtered = filtered;
  polled.incomplete = !ran || stored < passed_ + inputs_.size();
  if (!ran) {
    polled.back_off = to_outcome(ran.error());
  } else if (polled.incomplete) {
    records_max_ = std::max(stored / 2, 1U);
  } else if (stored > 0) {
    resize_polls(stored, std::max(bytes, input_bytes_));
  }
  passed_ = 0;
  inputs_.clear();
  records_.clear();
  streams_.clear();
  topics_.clear();
  arena_.reset();
  input_bytes_ = 0;
  return polled;
}

void SourceTransforms::resize_polls(std::size_t records, std::uint64_t bytes) {
  const std::uint64_t fitting = kGrownPollBytes * records / std::max<std::uint64_t>(bytes, 1);
  const std::uint64_t wanted = std::clamp<std::uint64_t>(fitting, usual_max_, grown_max_);
  const std::uint64_t growth = bytes < kTransformedBytesMax / 4 ? 2 : 1;
  records_max_ = static_cast<std::uint32_t>(std::min(wanted, records_max_ * growth));
}

std::uint32_t SourceTransforms::configured_output(std::uint32_t output) const {
  const auto routed = routed_from_.find(output);
  return routed == routed_from_.end() ? output : routed->second;
}

bool SourceTransforms::store(std::size_t index, const OutputViews& outputs) {
  const Input& input = inputs_[index];
  if (outputs.failure) return batch_.refuse(records_[index], input.output, *outputs.failure) == plugin::AppendAnswer::kOk;
  const std::uint32_t configured = configured_output(input.output);
  // A record that would exceed the topic limit fails before any of its parts is added.
  for (const transform::Output& part : outputs.parts) {
    if (part.topic == topics_[index]) continue;
    const auto opened = batch_.open_route(configured, part.topic);
    if (opened) continue;
    if (!opened.error().is(sluice::Errc::kInvalidArgument)) break;
    plugin::Outcome why =
        refused(plugin::OutcomeClass::kPermanent, "pipeline.transform_failed",
                fmt::format("route to '{}': {}", part.topic, opened.error().message()), "Route by a field with fewer distinct values.");
    why.scope = plugin::Scope::kRecord;
    return batch_.refuse(records_[index], input.output, why) == plugin::AppendAnswer::kOk;
  }
  return std::ranges::all_of(outputs.parts, [&](const transform::Output& part) {
    if (part.topic == topics_[index]) return batch_.append(part.record, input.output, input.partition) == plugin::AppendAnswer::kOk;
    const auto output = batch_.route_transformed(configured, part.topic);
    return output && batch_.append(part.record, *output, std::nullopt) == plugin::AppendAnswer::kOk;
  });
}

}  // namespace sluice::pipeline
