// SPDX-License-Identifier: Apache-2.0
// A node's broker id is its position in `cluster.members`, counted from 0. An unreachable node is reported as fenced. The metadata quorum
// shows the replicas of the catalog, with the log end -1 for an unreachable node.
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"

namespace sluice::kafka_api {

// The brokers and the placement of partitions at one moment, for one response.
class ClusterView {
 public:
  struct Member {
    std::int32_t id = 0;
    Endpoint address{};
    bool is_up = false;
  };
  struct Placement {
    std::int32_t leader = -1;
    std::int32_t epoch = -1;
    std::vector<std::int32_t> replicas{};  // the preferred leader comes first
    std::vector<std::int32_t> in_sync{};
    std::vector<std::int32_t> offline{};
  };

  ClusterView(const Broker& broker, const Caller& caller);

  // Kafka's form: 22 characters of URL-safe base64.
  [[nodiscard]] std::string cluster_id() const;
  // This node, because every node serves administration.
  [[nodiscard]] std::int32_t controller() const { return members_.self; }
  // A leader that place() has returned counts as up even if this node cannot reach it, because the client may.
  [[nodiscard]] std::vector<Member> members() const;
  [[nodiscard]] Placement place(GroupId partition);

  // Fills a partition of a Metadata or DescribeTopicPartitions response.
  template <typename Partition>
  void describe(const Topic& topic, std::size_t index, Partition& out) {
    Placement placement = place(topic.stored.groups.at(index));
    out.partition_index = narrow<std::int32_t>(index);
    out.leader_id = placement.leader;
    out.leader_epoch = placement.epoch;
    out.replica_nodes = std::move(placement.replicas);
    out.isr_nodes = std::move(placement.in_sync);
    out.offline_replicas = std::move(placement.offline);
  }

 private:
  const Broker& broker_;
  const Caller& caller_;
  const client::Members members_;
  std::vector<bool> is_up_;
};

// Closes the connection if this node has no quorum. Its stale view would keep the client on it.
[[nodiscard]] bool check_quorum(const Broker& broker, Exchange& exchange);

}  // namespace sluice::kafka_api
