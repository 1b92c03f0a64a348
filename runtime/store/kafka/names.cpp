// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/kafka/names.hpp"

#include <fmt/format.h>

#include "runtime/config/kafka_topics.hpp"
#include "runtime/store/kafka/errc.hpp"

namespace sluice::store::kafka {

Result<std::string> to_kafka_name(const client::TopicName& name, std::string_view prefix) {
  using metadata::kKafkaNameMax;
  SLUICE_CHECK(metadata::check_not_internal(name));
  SLUICE_CHECK(metadata::validate(name));
  if (name.stream == kVerbatimStream && config::is_internal_kafka_topic(name.topic))
    return fail(Errc::kSetup, fmt::format("the Kafka topic `{}` is internal", name.topic));
  if (name.stream == kVerbatimStream) return name.topic;
  if (name.stream.contains('.')) return fail(Errc::kSetup, fmt::format("the stream name `{}` cannot contain a dot on Kafka", name.stream));
  std::string mapped = fmt::format("{}{}.{}", prefix, name.stream, name.topic);
  if (mapped.size() > kKafkaNameMax)
    return fail(Errc::kSetup, fmt::format("the Kafka topic name `{}` exceeds {} bytes", mapped, kKafkaNameMax));
  return mapped;
}

std::optional<client::TopicName> from_kafka_name(std::string_view name, std::string_view prefix) {
  return config::from_kafka_name(name, prefix);
}

}  // namespace sluice::store::kafka
