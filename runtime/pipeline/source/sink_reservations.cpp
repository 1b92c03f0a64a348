// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/sink_reservations.hpp"

#include <algorithm>

namespace sluice::pipeline {

Result<void> reserve_for_sinks(const store::Store& store, const client::TopicInfo& topic, std::vector<KnownSink> sinks) {
  const client::RetentionOptions& retention = topic.options.retention;
  if (!store.topics.has_retention_holds() || !retention.wait_for_consumers || (!retention.bytes && !retention.age)) return {};
  std::erase_if(sinks, [&](const KnownSink& sink) { return !sink.reads(topic.name); });
  // A disabled sink without an offset has never run, or was purged. It counts only if no other sink delivers the records.
  if (std::ranges::any_of(sinks, &KnownSink::enabled)) std::erase_if(sinks, [](const KnownSink& sink) { return !sink.enabled; });
  for (const KnownSink& sink : sinks) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused || std::ranges::count(partition.consumers, sink.key, &client::PartitionInfo::Consumer::group) > 0) continue;
      SLUICE_CHECK(store.states.begin_source(partition.ref, {partition::source_name(sink.key, partition::kReservationSplit)}));
    }
  }
  return {};
}

}  // namespace sluice::pipeline
