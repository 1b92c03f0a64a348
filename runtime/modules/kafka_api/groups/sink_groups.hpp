// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::kafka_api {

// The read-only consumer groups that show the offsets of sinks. Such a group hides a stored group with its id. Both functions are
// thread-safe and do not block.
struct SinkGroups {
  std::function<std::vector<std::string>()> ids = [] { return std::vector<std::string>(); };
  // Returns the sink's key, or nothing for an ordinary group.
  std::function<std::optional<std::string>(std::string_view id)> sink_of = [](std::string_view) { return std::optional<std::string>(); };
};

}  // namespace sluice::kafka_api
