// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/client/leader_client.hpp"

namespace sluice::client {

struct DiskUsage {
  std::string data_dir{};  // absolute
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
};

// An idempotent producer that a partition remembers.
struct ProducerStatus {
  std::int64_t id = 0;
  std::int16_t epoch = 0;
  std::int32_t last_sequence = 0;
  TimestampUs last_write{};
  std::optional<Offset> transaction_start{};  // the first record of its open transaction
};

// Reports on this node's own replicas for monitoring, whether or not they lead or are current. No call blocks. Thread-safe.
class Inspector {
 public:
  explicit Inspector(const LeaderClient& log) : node_(log.node_) {}

  [[nodiscard]] DiskUsage disk() const;
  // The bytes of the replica's log.
  void size(PartitionRef partition, Completion<std::uint64_t> done) const;
  void producers(PartitionRef partition, Completion<std::vector<ProducerStatus>> done) const;

 private:
  node::Node& node_;
};

}  // namespace sluice::client
