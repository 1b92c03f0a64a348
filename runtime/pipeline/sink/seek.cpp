// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/seek.hpp"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/overload.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {
namespace {

Result<Offset> offset_of(const store::Store& store, const client::TopicName& topic, const client::PartitionInfo& partition,
                         const SeekTarget& target) {
  return std::visit(Overload{[&](const config::StartEarliest&) -> Result<Offset> { return partition.first_offset; },
                             [&](const config::StartLatest&) -> Result<Offset> { return partition.stable_offset(); },
                             [&](const TimestampUs& at) { return store.reader.offset_for_time(partition.ref, at); },
                             [&](const Offset& offset) -> Result<Offset> {
                               if (offset >= partition.first_offset && offset <= partition.next_offset) return offset;
                               return fail(sluice::Errc::kInvalidArgument,
                                           fmt::format("partition {} of {} has offsets {} to {}, not {}", partition.index,
                                                       client::to_string(topic), partition.first_offset, partition.next_offset, offset));
                             }},
                    target.to);
}

}  // namespace

Result<void> seek(const store::Store& store, const config::ConnectorConfig& config, const SeekTarget& target, bool& begun) {
  if (config.type != config::ConnectorType::kSink) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{} is a source and has no offsets; use `sluice state import` to move it", config.key));
  }
  std::vector<std::pair<client::PartitionRef, Offset>> places;
  SLUICE_TRY(const auto names, sink_topics(store.topics, config));
  for (const client::TopicName& name : names) {
    if (target.topic && *target.topic != name) continue;
    SLUICE_TRY(const client::TopicInfo topic, store.topics.describe_topic(name));
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (target.partition && *target.partition != partition.index) continue;
      if (partition.refused) return fail(*partition.refused);
      SLUICE_TRY(const Offset offset, offset_of(store, topic.name, partition, target));
      places.emplace_back(partition.ref, offset);
    }
  }
  if (places.empty()) return fail(sluice::Errc::kNotFound, fmt::format("{} reads no such partition", config.key));
  begun = true;
  for (const auto& [partition, offset] : places) SLUICE_CHECK(store.offsets.seek(partition, config.key, offset));
  return {};
}

}  // namespace sluice::pipeline
