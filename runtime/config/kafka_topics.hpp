// SPDX-License-Identifier: Apache-2.0
// Topics that a definition selects by their Kafka names.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/client/topic.hpp"

namespace sluice::config {

// A `kafka_topic_regex` is kept as a TopicName with this stream, and with the expression as its topic.
inline constexpr std::string_view kRegexStream = "*";

// True for Kafka's own topics, and for those of the Kafka back end with any `backend.name`.
[[nodiscard]] bool is_internal_kafka_topic(std::string_view name);
// Returns nothing for an invalid or internal name, or one without `prefix`.
[[nodiscard]] std::optional<client::TopicName> from_kafka_name(std::string_view name, std::string_view prefix = {});

// Says why `regex` is not a Java regular expression that Sluice supports, as the rest of a sentence about the setting.
[[nodiscard]] std::optional<std::string> kafka_regex_fault(std::string_view regex);
// Whether `regex` matches the whole Kafka name of `topic`. A topic that Kafka clients cannot see never matches, nor does a connector's
// topic of dead letters or of secret state. [any thread]
[[nodiscard]] bool matches_kafka_regex(const std::string& regex, const client::TopicName& topic);

}  // namespace sluice::config
