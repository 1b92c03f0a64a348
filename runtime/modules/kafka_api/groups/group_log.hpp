// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/client/types.hpp"
#include "runtime/modules/kafka_api/groups/transactions/transaction_records.hpp"

namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client

namespace sluice::kafka_api {

// The topic whose only partition stores the groups and the transactional ids.
[[nodiscard]] const client::TopicName& group_topic();

// Access to that partition. Every call blocks. Thread-safe.
class GroupLog {
 public:
  // This node's leadership of the partition in one view.
  struct Term {
    client::PartitionRef partition{};
    View view{};
  };

  GroupLog(client::Client& client, client::LeaderClient& leader) : client_(client), leader_(leader) {}

  // Returns nothing if the topic does not exist.
  [[nodiscard]] Result<std::optional<client::PartitionRef>> find();
  // Also succeeds if the topic exists.
  [[nodiscard]] Result<client::PartitionRef> create();
  // Commits a marker and replays the log up to it. The result includes everything that any earlier term stored.
  [[nodiscard]] Result<LoadedCoordinator> load(const Term& term);
  // Returns the end of the log. After an error, any prefix of the records may be stored that splits no joined ones.
  [[nodiscard]] Result<Offset> append(const Term& term, const std::vector<GroupRecord>& records);
  // The incarnations of all topics.
  [[nodiscard]] Result<std::map<client::TopicName, Incarnation>> catalog();
  // The partitions that a transaction can include.
  [[nodiscard]] Result<std::vector<client::PartitionRef>> user_partitions();

 private:
  client::Client& client_;
  client::LeaderClient& leader_;
};

}  // namespace sluice::kafka_api
