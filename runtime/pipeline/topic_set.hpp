// SPDX-License-Identifier: Apache-2.0
// The topics of a connector beyond those that its configuration names.
#pragma once

#include <vector>

#include "runtime/config/connector_config.hpp"
#include "runtime/config/topic_drift.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// A sink that is defined on some node, whether it runs or not.
struct KnownSink {
  std::string key{};
  std::vector<client::TopicName> streams{};  // names or patterns
  bool enabled = true;

  [[nodiscard]] bool reads(const client::TopicName& topic) const;
};

[[nodiscard]] KnownSink to_known_sink(const config::ConnectorConfig& sink);

[[nodiscard]] Result<client::TopicInfo> find_or_create_topic(store::TopicAdmin& topics, const client::TopicName& name,
                                                             const client::TopicOptions& options);
[[nodiscard]] config::TopicOwner owner_of(const store::TopicAdmin& topics);
// Returns a warning for each existing topic that lacks options of `config`. `previous` is the connector's former [[streams]].
[[nodiscard]] std::vector<std::string> drifted_topics(store::TopicAdmin& topics, const config::ConnectorConfig& config,
                                                      const std::vector<config::StreamConfig>& previous);

// A `topic_pattern` is kept in place of the topic's name, which cannot contain a wildcard.
[[nodiscard]] bool is_pattern(const config::StreamConfig& stream);

// Whether a sink reads the topic only because it matches a pattern. Dead-letter topics never match.
[[nodiscard]] bool is_read_by_pattern(const config::ConnectorConfig& config, const client::TopicName& topic);

// The named topics, followed by those that match a pattern.
[[nodiscard]] Result<std::vector<client::TopicName>> sink_topics(store::TopicAdmin& topics, const config::ConnectorConfig& config);

// Whether the source names the topic, or has routed records to it.
[[nodiscard]] Result<bool> is_source_topic(const store::Store& store, const config::ConnectorConfig& config,
                                           const client::TopicInfo& topic);

// The named topics, followed by the others of their streams that the source has written to.
[[nodiscard]] Result<std::vector<client::TopicName>> source_topics(const store::Store& store, const config::ConnectorConfig& config);

}  // namespace sluice::pipeline
