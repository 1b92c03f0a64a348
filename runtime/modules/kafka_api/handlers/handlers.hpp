// SPDX-License-Identifier: Apache-2.0
// Each function adds the handler of one request, or of a few that belong together. The arguments outlive the dispatcher.
//
// DescribeLogDirs returns the data directory, the size and free space of its file system, and the size of each partition. The lists of
// quotas, SCRAM users and reassignments are empty. Listing ACLs or delegation tokens gets the error of a broker that has them
// disabled. An unsupported call gets UNSUPPORTED_VERSION, as does version 1 of OffsetCommit.
//
// In a compacted topic, a record without a key gets INVALID_RECORD for its whole batch. The first batch of a fetch may exceed the request's
// size limits, up to 8 MiB. A committed offset inside a gap reads back as the offset of the next record.
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"

namespace sluice::kafka_api {

struct Counters;
class MemoryAccount;
class TimeSearch;
class TopicAdmin;

inline constexpr std::int16_t kProduceKey = 0;

void add_produce(Dispatcher& dispatcher, Broker& broker, std::shared_ptr<Counters> counters);
void add_fetch(Dispatcher& dispatcher, Broker& broker, const MemoryAccount& responses);
void add_list_offsets(Dispatcher& dispatcher, Broker& broker, TimeSearch& search);
void add_offset_for_leader_epoch(Dispatcher& dispatcher, Broker& broker);
void add_metadata(Dispatcher& dispatcher, Broker& broker);
void add_create_topics(Dispatcher& dispatcher, Broker& broker);
void add_delete_topics(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin);
void add_create_partitions(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin);
void add_delete_records(Dispatcher& dispatcher, Broker& broker);
void add_describe_configs(Dispatcher& dispatcher, Broker& broker);
void add_alter_configs(Dispatcher& dispatcher, Broker& broker);
void add_describe_cluster(Dispatcher& dispatcher, Broker& broker);
void add_describe_quorum(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin);
void add_describe_topics(Dispatcher& dispatcher, Broker& broker);
void add_describe_replicas(Dispatcher& dispatcher, Broker& broker);
void add_absent_features(Dispatcher& dispatcher);

// Responds with the dispatcher's requests and those of SASL. It serves every version, so it is not part of the dispatcher.
void serve_api_versions(const Dispatcher& dispatcher, RawCall call);

}  // namespace sluice::kafka_api
