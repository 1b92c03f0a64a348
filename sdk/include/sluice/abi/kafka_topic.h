// SPDX-License-Identifier: Apache-2.0
// How a sink learns the Kafka topic name that the connector's routers gave a record.
#ifndef SLUICE_ABI_KAFKA_TOPIC_H
#define SLUICE_ABI_KAFKA_TOPIC_H

// If a record's last header has this name and is not empty, it holds the routed name. Only the host sets that header: it appends an empty
// one to an unrouted record whose own last header has this name.
#define SLUICE_KAFKA_TOPIC_HEADER "sluice.kafka_topic"

#endif
