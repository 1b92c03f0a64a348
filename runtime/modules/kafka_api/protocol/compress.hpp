// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/client/leader_client.hpp"

namespace sluice::kafka_api {

using client::KafkaCodec;

// Compresses the records of a batch at a fast level, in the framing of Kafka's Java client. The result may be empty if they do not shrink.
[[nodiscard]] std::string compress_records(KafkaCodec codec, Bytes input);

}  // namespace sluice::kafka_api
