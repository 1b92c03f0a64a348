// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <sluice/connector/topic_copy.hpp>

#include "consumer.hpp"

namespace sluice::kafka {

// Describes each Kafka topic to the daemon before the source routes records to its copy. [worker]
class TopicCopier {
 public:
  explicit TopicCopier(const Context& context) : context_(context) {}

  // Notes that the position's topic has this partition.
  void note(const Position& position);
  // Prepares the copies of a few topics that are new or have grown, so that a poll stays short.
  void prepare_some(Consumer& consumer);
  [[nodiscard]] bool is_idle() const { return pending_.empty(); }
  // Returns the partition of the copy, or nothing if the position's records must wait.
  [[nodiscard]] std::optional<std::int32_t> partition_for(const Position& position) const;

 private:
  struct Topic {
    std::string routed_name{};
    std::uint32_t partitions = 0;
    TopicCopy copy{};
  };

  const Context& context_;
  std::map<std::string, Topic> topics_;
  std::set<std::string> pending_;
};

}  // namespace sluice::kafka
