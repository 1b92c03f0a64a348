// SPDX-License-Identifier: Apache-2.0
// The parts of a client: shared by its source files, not by others.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "core/client/batch_decoder.hpp"
#include "core/client/client.hpp"
#include "core/client/imported_records.hpp"
#include "core/client/op_sessions.hpp"
#include "core/node/node.hpp"

namespace sluice::client {

struct Client::Impl {
  explicit Impl(node::Node& owner) : node(owner) {}

  // The topics with what their partitions say of themselves now.
  [[nodiscard]] Result<std::vector<TopicInfo>> describe(const std::vector<metadata::Topic>& topics);

  // Gives the consumer groups of partition 0 a position in each added partition that lacks one.
  [[nodiscard]] Result<void> inherit_consumers(const TopicInfo& topic);

  // `done` gets what came of it, the first time if it had to be sent again.
  void propose(PartitionRef partition, partition::PartitionOp op, OpSessions::Done done) {
    sessions_of(partition)->send(std::move(op), std::move(done));
  }

  node::Node& node;
  std::shared_ptr<BatchDecoder> decoder = std::make_shared<BatchDecoder>();  // shared with reads that outlive the client
  ImportedTimes imported_times;

 private:
  [[nodiscard]] std::shared_ptr<OpSessions> sessions_of(PartitionRef partition);

  std::mutex sessions_mutex_;
  std::map<GroupId, std::shared_ptr<OpSessions>> sessions_;
  std::size_t sessions_max_ = 64;  // then those of deleted partitions go
};

}  // namespace sluice::client
