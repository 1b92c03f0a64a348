// SPDX-License-Identifier: Apache-2.0
// A definition's topic options apply only when the topic is created. These functions name the ones that an existing topic does not have.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "runtime/config/connector_config.hpp"

namespace sluice::config {

// Every option by its key in [[streams]], such as "retention.age". Equal values have equal texts.
[[nodiscard]] std::map<std::string, std::string> option_texts(const client::TopicOptions& options);

enum class TopicOwner : std::uint8_t { kEmbeddedLog, kKafka };  // Kafka has no equivalent of some options

// Returns a warning if `actual` differs in an option that `stream` sets, or that `previous` set and `stream` no longer does.
[[nodiscard]] std::optional<std::string> topic_drift(const StreamConfig& stream, const client::TopicOptions& actual, TopicOwner owner,
                                                     const StreamConfig* previous = nullptr);

}  // namespace sluice::config
