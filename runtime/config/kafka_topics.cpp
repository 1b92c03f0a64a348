// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/kafka_topics.hpp"

#include <map>
#include <utility>

#include "runtime/transform/java_regex.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kCachedTopicRegexesMax = 256;

}  // namespace

bool is_internal_kafka_topic(std::string_view name) {
  if (name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state" || name == "__cluster_metadata")
    return true;
  return name.starts_with('_') && (name.ends_with(".meta") || name.ends_with(".state") || name.ends_with(".calls"));
}

std::optional<client::TopicName> from_kafka_name(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix) || is_internal_kafka_topic(name)) return std::nullopt;
  const std::string rest(name.substr(prefix.size()));
  if (const std::size_t dot = rest.find('.'); dot != std::string::npos) {
    client::TopicName split{rest.substr(0, dot), rest.substr(dot + 1)};
    if (split.stream != client::kKafkaStream && split.stream != client::kInternalStream && metadata::validate(split)) return split;
  }
  client::TopicName verbatim{std::string(client::kKafkaStream), std::string(name)};
  return metadata::validate(verbatim) ? std::optional(std::move(verbatim)) : std::nullopt;
}

std::optional<std::string> kafka_regex_fault(std::string_view regex) {
  if (regex.empty()) return "cannot be empty";
  const auto compiled = transform::compile_java_regex(regex);
  return compiled ? std::nullopt : std::optional(compiled.error());
}

bool matches_kafka_regex(const std::string& regex, const client::TopicName& topic) {
  const std::string name = topic.stream == client::kKafkaStream ? topic.topic : topic.stream + '.' + topic.topic;
  // These hold the connectors' dead letters and secret state.
  if (name.starts_with("dlq.dlq.") || name.starts_with("dlq.secrets.") || from_kafka_name(name) != topic) return false;
  thread_local std::map<std::string, std::shared_ptr<const RE2>> compiled;
  auto found = compiled.find(regex);
  if (found == compiled.end()) {
    if (kafka_regex_fault(regex)) return false;  // from a node of another version
    if (compiled.size() >= kCachedTopicRegexesMax) compiled.clear();
    found = compiled.emplace(regex, *transform::compile_java_regex(regex)).first;
  }
  return RE2::FullMatch(name, *found->second);
}

}  // namespace sluice::config
