// SPDX-License-Identifier: Apache-2.0
#include "kafka_sink.hpp"

#include "connectors/lib/aws/codes.hpp"
#include "connectors/lib/kafka/codes.hpp"

constexpr sluice::Code kKafkaSinkCodes[] = {
    {"kafka.record_rejected", sluice::CodeKind::kInvalidInput,
     "Kafka rejected a record because of its size, its timestamp or a missing key. A retried dead letter is routed by the topic and "
     "partition that it first came from."},
};

SLUICE_PLUGIN("kafka_sink", SLUICE_SDK_VERSION, sluice::kafka::KafkaSink);
SLUICE_CODES(kKafkaSinkCodes, sluice::kKafkaCodes, sluice::kAwsCodes);
