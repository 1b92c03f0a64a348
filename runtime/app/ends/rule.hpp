// SPDX-License-Identifier: Apache-2.0
// Finds sinks that were meant to read a source, but read other topics. No I/O.
//
// A sink is reported only if its topic has never had a record, and no other sink reads the source's topic. If a source writes one topic per
// table, only a running standalone daemon detects a misspelt table name. If other programs may use the topics, as with a Kafka listener or
// in a cluster, only a likely misspelling is reported, and not unrelated names.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/client/topic.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {

inline constexpr const char* kTopicMismatchCode = "pipeline.topic_mismatch";

// Where a source's records go.
struct SourceEnd {
  std::string key{};
  std::vector<client::TopicName> streams{};
  std::string routes{};      // a glob for the further topics that it may write in those streams, or empty
  bool only_routes = false;  // the topics in `streams` only hold its state
  bool may_route = false;    // its plugin does not declare whether it routes
  bool enabled = true;
};

struct JobEnds {
  std::vector<SourceEnd> sources{};
  std::vector<pipeline::KnownSink> sinks{};
  bool expects_others = false;  // Kafka clients, or connectors that are not listed, may use the topics
  bool is_one_off = false;
};

// What the log shows. It is empty for a job that has never run.
struct TopicUse {
  std::set<client::TopicName> written{};  // topics that have or had records
  std::set<std::string> paused{};         // connector keys
};

struct TopicMismatch {
  std::string sink{};
  client::TopicName input{};
  std::string text{};
  std::string hint{};
};

// False if no contents of the log could reveal a mismatch any more.
[[nodiscard]] bool may_have_mismatch(const JobEnds& ends, const TopicUse& use);
// Returns at most one mismatch for each sink.
[[nodiscard]] std::vector<TopicMismatch> find_mismatches(const JobEnds& ends, const TopicUse& use);

}  // namespace sluice::app
