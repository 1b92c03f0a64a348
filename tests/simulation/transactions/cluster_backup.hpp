// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/backup/cluster_cut.hpp"
#include "core/backup/log_copier.hpp"
#include "tests/simulation/transactions/clients.hpp"

namespace sluice::sim::transactions {

// One attempt to back up the running cluster. It cuts the logs in the order of backup::take_cut(), and copies them as MemberSnapshot does.
class ClusterBackup {
 public:
  explicit ClusterBackup(Cluster cluster) : cluster_(cluster), acknowledged_(cluster.history.acknowledged()) {}

  // Lets time pass between the marks. Fails if a segment that it needs was deleted or lost meanwhile.
  [[nodiscard]] Result<void> take();
  // Replaces the whole cluster at once. The clients survive.
  void restore();

 private:
  // Waits until the partition is up, copies its files as they are, and returns its last committed entry.
  [[nodiscard]] backup::CommittedEntry mark(std::size_t partition);
  void mark_decisions();
  [[nodiscard]] Result<void> copy_records(backup::LogCopier& copier, const backup::CommittedEntry& end);

  Cluster cluster_;
  const std::vector<History::Serial> acknowledged_;
  SimStorage disk_;
  CoordinatorLog decisions_;
};

}  // namespace sluice::sim::transactions
