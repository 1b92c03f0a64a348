// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "runtime/modules/kafka_api/protocol/compress.hpp"

namespace sluice::kafka_api {

// Returns nothing if the topic leaves the choice to its producers.
[[nodiscard]] inline std::optional<KafkaCodec> configured_codec(const client::TopicOptions& options) {
  constexpr std::array<std::string_view, 5> kNames{"uncompressed", "gzip", "snappy", "lz4", "zstd"};
  const auto config = options.kafka_configs.find("compression.type");
  const auto* name = config == options.kafka_configs.end() ? kNames.end() : std::ranges::find(kNames, config->second);
  return name == kNames.end() ? std::nullopt : std::optional(static_cast<KafkaCodec>(name - kNames.begin()));
}

}  // namespace sluice::kafka_api
