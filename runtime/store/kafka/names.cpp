// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/kafka/names.hpp"

#include <utility>

#include <fmt/format.h>

#include "runtime/store/kafka/errc.hpp"

namespace sluice::store::kafka {
namespace {

// Kafka's own topics, and those of InternalTopics for any `backend.name`.
bool is_internal_kafka_topic(std::string_view name) {
  if (name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state" || name == "__cluster_metadata")
    return true;
  return name.starts_with('_') && (name.ends_with(".meta") || name.ends_with(".state") || name.ends_with(".calls"));
}

}  // namespace

Result<std::string> to_kafka_name(const client::TopicName& name, std::string_view prefix) {
  using metadata::kKafkaNameMax;
  SLUICE_CHECK(metadata::check_not_internal(name));
  SLUICE_CHECK(metadata::validate(name));
  if (name.stream == kVerbatimStream && is_internal_kafka_topic(name.topic))
    return fail(Errc::kSetup, fmt::format("the Kafka topic `{}` is internal", name.topic));
  if (name.stream == kVerbatimStream) return name.topic;
  if (name.stream.contains('.')) return fail(Errc::kSetup, fmt::format("the stream name `{}` cannot contain a dot on Kafka", name.stream));
  std::string mapped = fmt::format("{}{}.{}", prefix, name.stream, name.topic);
  if (mapped.size() > kKafkaNameMax)
    return fail(Errc::kSetup, fmt::format("the Kafka topic name `{}` exceeds {} bytes", mapped, kKafkaNameMax));
  return mapped;
}

std::optional<client::TopicName> from_kafka_name(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix) || is_internal_kafka_topic(name)) return std::nullopt;
  const std::string rest(name.substr(prefix.size()));
  if (const std::size_t dot = rest.find('.'); dot != std::string::npos) {
    client::TopicName split{rest.substr(0, dot), rest.substr(dot + 1)};
    if (split.stream != kVerbatimStream && split.stream != client::kInternalStream && metadata::validate(split)) return split;
  }
  client::TopicName verbatim{std::string(kVerbatimStream), std::string(name)};
  return metadata::validate(verbatim) ? std::optional(std::move(verbatim)) : std::nullopt;
}

}  // namespace sluice::store::kafka
