// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/client/types.hpp"

namespace sluice::store::kafka {

// Topics of this stream have their Kafka names unchanged.
inline constexpr std::string_view kVerbatimStream = "kafka";

[[nodiscard]] Result<std::string> to_kafka_name(const client::TopicName& name, std::string_view prefix);
// Returns nothing for a topic outside the prefix, or whose name Sluice does not allow, such as an internal topic.
[[nodiscard]] std::optional<client::TopicName> from_kafka_name(std::string_view name, std::string_view prefix);

}  // namespace sluice::store::kafka
