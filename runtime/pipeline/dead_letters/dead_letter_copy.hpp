// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::pipeline {

// Returns the headers of a failed record in `failure.dead_letter.kafka_topic`: its own, and then those of Kafka Connect's dead-letter
// queue, as far as they fit into a record. An empty `connect_name` adds none.
[[nodiscard]] Headers dead_letter_copy_headers(const RecordView& record, const DeadLetterReason& reason, const std::string& connect_name);

}  // namespace sluice::pipeline
