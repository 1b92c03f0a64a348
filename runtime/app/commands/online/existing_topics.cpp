// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/existing_topics.hpp"

#include "runtime/api/http/options_json.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/config/topic_drift.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::seconds kTopicListTimeout{2};

Result<std::map<std::string, client::TopicOptions>> fetch_topic_options(const config::DaemonConfig& daemon) {
  // If no daemon has run here, the address may belong to another one.
  std::error_code ignored;
  if (!std::filesystem::exists(daemon.data_dir / "LOCK", ignored)) return {};
  SLUICE_TRY(const Remote remote, Remote::find({.server = {}, .config = daemon.file}));
  SLUICE_TRY(const auto response, remote.get("/api/v1/topics", kTopicListTimeout));
  std::map<std::string, client::TopicOptions> options;
  for (const boost::json::value& topic : array_field(response, "topics")) {
    SLUICE_TRY(options[text_field(topic, "name")], http::described_options(topic));
  }
  return options;
}

}  // namespace

std::vector<config::Finding> ExistingTopics::compare(const config::DaemonConfig& daemon, const config::ConnectorConfig& connector) {
  std::vector<config::Finding> findings;
  for (const config::StreamConfig& stream : connector.streams) {
    if (stream.written_options.empty()) continue;
    if (!options_) options_ = fetch_topic_options(daemon).value_or(std::map<std::string, client::TopicOptions>());
    const auto topic = options_->find(client::to_string(stream.name));
    if (topic == options_->end()) continue;
    const auto owner = daemon.kafka ? config::TopicOwner::kKafka : config::TopicOwner::kEmbeddedLog;
    if (auto drift = config::topic_drift(stream, topic->second, owner))
      findings.push_back({.severity = config::Severity::kWarning, .origin = connector.origin, .message = *std::move(drift)});
  }
  return findings;
}

}  // namespace sluice::app
