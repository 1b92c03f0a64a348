// SPDX-License-Identifier: Apache-2.0
// What a source records in TopicOptions::kafka_configs about its copy of a Kafka topic. Kafka clients neither see nor change these entries.
#pragma once

namespace sluice::pipeline {

// The key of the source that found the topic without records.
inline constexpr const char* kCopySourceMark = "sluice.copy.source";
// The number of partitions before the first record. No key has moved while the topic has no more.
inline constexpr const char* kCopyPartitionsMark = "sluice.copy.partitions";

}  // namespace sluice::pipeline
