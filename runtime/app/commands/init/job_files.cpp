// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/job_files.hpp"

#include <random>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/init/commented_toml.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kDaemonTemplate = R"(# The daemon's settings. Relative paths start at this file's directory.
# Run `sluice check` after each change.

# Topics, offsets and connector state are stored here.
data_dir = "data"

# Each *.toml file in this directory defines one connector.
connectors_dir = "connectors.d"

[http]
# Serves the web console, the API and /metrics. Every local user can connect until you add [[http.api_keys]].
address = "127.0.0.1:8090"
)";

constexpr const char* kTransformTemplate = R"(
# Transforms reshape or filter records, in order. Try them with `sluice preview`.
#[[transforms]]
#type = "add_fields"
#fields = { env = "prod" }
)";

constexpr const char* kChangeRetention = R"(# Events that every sink has committed are deleted after a day, or once a topic exceeds 64 MiB.
# The Kafka back end would delete undelivered events too, so remove these limits before using it.
retention.age = "1d"
retention.bytes = "64MiB"
segment_bytes = "16MiB"
)";

constexpr const char* kVerifySchedule = R"(
# Compare each table with its source once a day, and warn of a difference.
[verify]
interval = "1d"
rows_per_second = 5000
#repair = true
)";

std::string text_assignment(std::string_view key, std::string_view text) {
  return toml_assignment(key, json::string(text));
}

// `streams` may begin with further top-level keys.
std::string job_connector_text(const JobConnector& connector, const std::string& streams) {
  const plugin::ConnectorDescriptor& descriptor = connector.descriptor;
  std::string out = toml_comment(descriptor.summary) + text_assignment("key", connector.key) +
                    text_assignment("type", descriptor.is_sink ? "sink" : "source") + text_assignment("plugin", connector.plugin);
  if (descriptor.id != connector.plugin) out += text_assignment("connector", descriptor.id);
  if (!connector.preset.ordering.empty()) out += text_assignment("ordering", connector.preset.ordering);
  out += "\n" + streams + kTransformTemplate;
  if (!connector.preset.batching.empty()) out += "\n[batching]\n";
  for (const auto& member : connector.preset.batching) out += toml_assignment(member.key(), member.value());
  boost::system::error_code no_schema;
  const std::string settings = commented_settings(json::parse(descriptor.config_schema_json, no_schema), connector.preset.plugin_config);
  if (!settings.empty())
    out += "\n# Keep secrets out of this file with \"${env:NAME}\" or \"${file:/path}\".\n[plugin_config]\n" + settings;
  return out;
}

// A third-party sink has no preset. It is a mirror if `sluice mirror verify` can read its tables.
bool is_mirror_job(const JobConnector& source, const JobConnector& sink) {
  return !source.preset.for_mirror.empty() && (sink.preset.mirrors || sink.descriptor.action("compare_describe") != nullptr);
}

bool shares_one_topic(const JobConnector& source, const JobConnector& sink) {
  return is_mirror_job(source, sink) && sink.preset.whole_transactions;
}

}  // namespace

std::string daemon_file_text(const std::vector<std::filesystem::path>& plugin_path) {
  json::array directories;
  for (const auto& directory : plugin_path) directories.emplace_back(std::filesystem::absolute(directory).lexically_normal().string());
  return kDaemonTemplate + (directories.empty() ? "" : "\n[plugins]\n" + toml_assignment("path", directories));
}

std::string source_file_text(JobConnector source, const JobConnector& sink, const client::TopicName& topic) {
  json::object& settings = source.preset.plugin_config;
  for (const json::object& added : {source.preset.for_mirror, sink.preset.for_source}) {
    for (const auto& member : is_mirror_job(source, sink) ? added : json::object()) settings[member.key()] = member.value();
  }
  // Default names come from the connector's key, which is the same in every job.
  const std::string unique = fmt::format("sluice_{:08x}", std::random_device()());
  for (const std::string& setting : source.preset.unique_names) settings[setting] = unique;
  if (shares_one_topic(source, sink)) settings["whole_transactions"] = true;
  const bool captures_changes = !source.preset.change_topics.empty();
  const char* purpose = !captures_changes ? "The topic that this source writes. By default it keeps the newest 10 GiB of each partition."
                        : shares_one_topic(source, sink)
                            ? "The topic that this source writes."
                            : "This topic holds the source's position. Each table gets its own topic in the same stream.";
  return job_connector_text(source, toml_comment(purpose) + "[[streams]]\n" + text_assignment("stream", topic.stream) +
                                        text_assignment("topic", topic.topic) +
                                        (captures_changes ? kChangeRetention : "#retention.age = \"7d\"\n"));
}

std::string sink_file_text(JobConnector sink, const JobConnector& source, const client::TopicName& topic) {
  if (!sink.descriptor.ordered && !is_mirror_job(source, sink)) sink.preset.ordering = "none";
  std::string streams = "# The records that this sink reads.\n[[streams]]\n" + text_assignment("stream", topic.stream);
  if (source.preset.change_topics.empty()) return job_connector_text(sink, streams + text_assignment("topic", topic.topic));
  for (const auto& member : sink.preset.for_change_events) sink.preset.plugin_config[member.key()] = member.value();
  if (is_mirror_job(source, sink))
    streams.insert(0, "# Ask the source for the snapshots that the target lacks.\n" + toml_assignment("request_snapshots", true) + "\n");
  streams += shares_one_topic(source, sink) ? text_assignment("topic", topic.topic)
                                            : text_assignment("topic_pattern", source.preset.change_topics);
  return job_connector_text(sink, is_mirror_job(source, sink) ? streams + kVerifySchedule : streams);
}

}  // namespace sluice::app
