// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/backup/backup.hpp"
#include "core/backup/cluster_cut.hpp"
#include "core/backup/log_copier.hpp"
#include "core/metadata/catalog.hpp"

namespace sluice::backup {

// Copies the logs of a running cluster member up to a cut that the member supplies. The result is the data of a standalone node.
class MemberSnapshot {
 public:
  MemberSnapshot(storage::Storage& storage, const Clock& clock, std::string source, std::string target, Member member)
      : storage_(&storage), clock_(&clock), source_(std::move(source)), target_(std::move(target)), member_(std::move(member)) {}

  // Fills <target>/groups. Call once. Blocks.
  [[nodiscard]] Result<Summary> copy();

 private:
  // These fail with base.not_found when the member replaced or deleted files meanwhile; another round then continues the copy.
  [[nodiscard]] Result<void> copy_round(const ClusterCut& cut);
  [[nodiscard]] Result<void> start(node::GroupDirectory group);
  [[nodiscard]] Result<void> copy_catalog(const ClusterCut& cut);
  [[nodiscard]] Result<void> copy_unchanged(node::GroupDirectory group, const CommittedEntry& end);
  [[nodiscard]] Result<void> copy_records(node::GroupDirectory group, const PartitionCut& cut);
  // Repeats `advance` until `follower` has reached `op`. A replica applies an entry before its own write has finished.
  [[nodiscard]] Result<void> reach(const LogFollower& follower, Op op, const std::function<Result<void>()>& advance) const;
  [[nodiscard]] Result<void> discard(node::GroupDirectory group);

  storage::Storage* storage_;
  const Clock* clock_;
  std::string source_;
  std::string target_;
  Member member_;
  metadata::Catalog catalog_;
  std::map<node::GroupDirectory, LogCopier> copiers_;
};

}  // namespace sluice::backup
