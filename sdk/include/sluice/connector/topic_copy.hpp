// SPDX-License-Identifier: Apache-2.0
// Lets a source keep the Kafka name, the partitions and the configs of a topic that it routes records to.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <sluice/context.hpp>

namespace sluice {

// A topic of the source's origin.
struct TopicDescription {
  std::string topic{};  // the SourceRecord::topic of its records, which go to output 0
  std::string kafka_name{};
  std::uint32_t partitions = 1;
  // Kafka's topic configs: those that are set on the topic, and all others. Both are empty if they are unknown.
  std::map<std::string, std::string> configs{};
  std::map<std::string, std::string> inherited_configs{};
};

struct TopicCopy {
  std::uint32_t partitions = 0;  // that the source may append to; at most as many as described
  bool awaits_restart = false;   // hold back the records of higher partitions: the host restarts the source, which can then use them
  std::string difference{};      // how the copy differs from the description, for a warning; usually empty
};

// True if the source's first [[streams]] entry is in the stream `kafka` of the built-in log.
[[nodiscard]] bool can_copy_topics(const Context& context);

// Creates the copy, or adds its missing partitions. After each open, call it before the topic's first record, and again when the origin
// has more partitions. Throws ConnectorError or FatalError with the code source.topic_copy. [worker]
[[nodiscard]] TopicCopy prepare_topic_copy(const Context& context, const TopicDescription& description);

}  // namespace sluice
