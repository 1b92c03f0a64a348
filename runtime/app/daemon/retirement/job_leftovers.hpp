// SPDX-License-Identifier: Apache-2.0
// What a removed job has left in a log. All functions block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "runtime/config/jobs/history.hpp"
#include "runtime/pipeline/disk/holdings.hpp"
#include "runtime/store/store.hpp"

namespace sluice::app {

struct LeftTopic {
  client::TopicName name{};
  std::uint64_t size_bytes = 0;
  std::uint64_t undelivered = 0;  // records that the slowest reader has not committed; all records if there is no reader
  std::string kept_because{};     // empty if the topic goes with the job
};

// Returns why a topic must stay, or an empty text.
using ReasonToKeep = std::function<std::string(const client::TopicInfo& topic)>;

[[nodiscard]] LeftTopic describe_left_topic(const client::TopicInfo& topic);
// Those of `topics` that are in the job's stream, or hold the dead letters or the secret state of its connectors. A topic is also kept if a
// client has created it, has written undelivered records to it, or has not read it.
[[nodiscard]] Result<std::vector<LeftTopic>> left_topics(const store::Store& store, const config::RecordedJob& job,
                                                         const std::vector<client::TopicInfo>& topics, const pipeline::GroupNeeds& groups,
                                                         const ReasonToKeep& use);
// Whether one of those topics has a state of the job's sources or an offset of its sinks.
[[nodiscard]] Result<bool> has_left_position(const store::Store& store, const config::RecordedJob& job,
                                             const std::vector<client::TopicInfo>& topics);
// Deletes the job's positions in all topics, and then the `topics` that are not kept. It can be repeated after a failure.
[[nodiscard]] Result<void> remove_leftovers(const store::Store& store, const config::RecordedJob& job,
                                            const std::vector<LeftTopic>& topics);

}  // namespace sluice::app
