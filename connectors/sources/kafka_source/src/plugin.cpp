// SPDX-License-Identifier: Apache-2.0
#include "kafka_source.hpp"

#include "connectors/lib/aws/codes.hpp"
#include "connectors/lib/kafka/codes.hpp"

constexpr sluice::Code kKafkaSourceCodes[] = {
    {"kafka.copy_differs", sluice::CodeKind::kRetry,
     "The copy of a topic lacks the original's Kafka name, partitions or configs. The text says why. Without DescribeConfigs the configs "
     "are left out, which is reported only if Sluice's own Kafka API is enabled."},
    {"kafka.offset_out_of_range", sluice::CodeKind::kRetry,
     "Kafka deleted or replaced unread records, so that partition is held. Run `sluice connector acknowledge`. The source then reconnects, "
     "which rebalances its group, and continues at the earliest offset. If a recreated topic grew past the old offset before the source "
     "noticed, the records that it read from there arrive twice. A one-off job with a gap or an unreadable partition exits with 1."},
    {"kafka.records_skipped", sluice::CodeKind::kRetry,
     "The source skipped records that Kafka deleted or replaced. Run `sluice connector acknowledge`. The gauge skipped_records counts them "
     "since the daemon started or a reload changed the connector, except in a recreated topic. It is a difference of offsets, so it "
     "includes transaction markers and compacted records."},
    {"kafka.state", sluice::CodeKind::kGiveUp,
     "The stored offsets are unreadable or belong to another Kafka cluster. Check the address or run `sluice state reset`."},
    {"kafka.unreadable", sluice::CodeKind::kRetry,
     "A Kafka topic denies reading, or a partition has a corrupt batch. The others continue."},
    {"kafka.unverified", sluice::CodeKind::kRetry,
     "The source cannot rule out that the topic was recreated. Check, then run `sluice connector acknowledge`. The source recognises a "
     "topic by its ID, which needs Kafka 2.8 and librdkafka 2.3, and by the checksums of a few records, which it stores for up to about "
     "8,000 partitions. If the topic was recreated, start over with a new job `name`, and reset the consumer group."},
};

SLUICE_PLUGIN("kafka_source", SLUICE_SDK_VERSION, sluice::kafka::KafkaSource);
SLUICE_CODES(kKafkaSourceCodes, sluice::kKafkaCodes, sluice::kAwsCodes);
