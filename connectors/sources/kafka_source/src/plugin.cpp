// SPDX-License-Identifier: Apache-2.0
#include "kafka_source.hpp"

#include "connectors/lib/aws/codes.hpp"
#include "connectors/lib/kafka/codes.hpp"

constexpr sluice::Code kKafkaSourceCodes[] = {
    {"kafka.copy_differs", sluice::CodeKind::kRetry,
     "The copy of a topic lacks the original's Kafka name, partitions or configs. The text says why."},
    {"kafka.offset_out_of_range", sluice::CodeKind::kRetry,
     "Kafka deleted or replaced unread records, so that partition is held. Run `sluice connector acknowledge`."},
    {"kafka.records_skipped", sluice::CodeKind::kRetry,
     "The source skipped records that Kafka deleted or replaced. Run `sluice connector acknowledge`."},
    {"kafka.state", sluice::CodeKind::kGiveUp,
     "The stored offsets are unreadable or belong to another Kafka cluster. Check the address or run `sluice state reset`."},
    {"kafka.unreadable", sluice::CodeKind::kRetry,
     "A Kafka topic denies reading, or a partition has a corrupt batch. The others continue."},
    {"kafka.unverified", sluice::CodeKind::kRetry,
     "The source cannot rule out that the topic was recreated. Check, then run `sluice connector acknowledge`."},
};

SLUICE_PLUGIN("kafka_source", SLUICE_SDK_VERSION, sluice::kafka::KafkaSource);
SLUICE_CODES(kKafkaSourceCodes, sluice::kKafkaCodes, sluice::kAwsCodes);
