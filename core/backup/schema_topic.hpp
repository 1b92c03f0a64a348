// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "core/metadata/topic.hpp"

namespace sluice::backup {

// The schema registry's topic. Records of other topics refer to its contents, so a cluster backup cuts it last.
[[nodiscard]] inline metadata::TopicName schema_topic() {
  return {std::string(metadata::kInternalStream), "schemas"};
}

}  // namespace sluice::backup
