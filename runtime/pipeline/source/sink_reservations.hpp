// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {

// Makes the topic's size and age limits wait for the sinks that have not begun to read it. Call it before the first append. Blocks.
[[nodiscard]] Result<void> reserve_for_sinks(const store::Store& store, const client::TopicInfo& topic, std::vector<KnownSink> sinks);

}  // namespace sluice::pipeline
