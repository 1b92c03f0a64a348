// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/partition/partition_host.hpp"

namespace sluice::node {

class ReplicaAgent;

// A partition as local clients use it. On a standalone node, calls go to the host. In a cluster, writes go to the primary, and reads are
// served by the local replica once it is current. Runs on the partition's shard.
class PartitionAccess {
 public:
  // `agent` is null on a standalone node. It is detached before the host closes.
  PartitionAccess(PartitionHost& host, ReplicaAgent* agent) : host_(host), agent_(agent) {}

  void append(AppendRequest request, ProposeDone done);
  void propose(const partition::PartitionOp& op, Completion<PartitionView> done, std::optional<partition::RequestId> request);
  void purge(Completion<PartitionView> done);
  void read(const ReadRequest& request, Completion<ReadOutcome> done);
  void offset_for_time(TimestampUs at, Completion<Offset> done);
  void inspect(Completion<PartitionView> done);
  // The host, if this node is the primary and has a quorum. Errors: see ReplicaAgent::check_leader.
  [[nodiscard]] Result<PartitionHost*> as_leader(std::optional<View> view, bool appends);

 private:
  template <typename T, typename Use>
  void when_current(Completion<T> done, Use use);

  PartitionHost& host_;
  ReplicaAgent* agent_;
};

}  // namespace sluice::node
