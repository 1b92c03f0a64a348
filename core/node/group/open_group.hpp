// SPDX-License-Identifier: Apache-2.0
// Boot of one group: recovery of its log, then its state from the checkpoint and the entries after it. Blocking; any thread.
#pragma once

#include <memory>
#include <optional>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/log/entry_log.hpp"
#include "core/metadata/catalog.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::node {

// The state behind `end`: that of the checkpoint, and the entries after it. Of one of several replicas only a part of the log is known to
// be committed: FoundReplica::applied().
[[nodiscard]] Result<partition::PartitionState> replay_partition(log::EntryLog& log, const std::optional<log::Checkpoint>& checkpoint,
                                                                 Op end);
[[nodiscard]] Result<metadata::Catalog> replay_catalog(log::EntryLog& log, const std::optional<log::Checkpoint>& checkpoint, Op end);

struct OpenedPartition {
  std::unique_ptr<log::EntryLog> log;
  partition::PartitionState state;
  log::RecoveryReport report;
  std::unique_ptr<GroupPeers> peers{};  // null on a standalone node
};
// Errors: those of EntryLog::open, and of a checkpoint or entry that core/partition cannot read. Any of them means: not served.
[[nodiscard]] Result<OpenedPartition> open_partition(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options);

struct OpenedCatalog {
  std::unique_ptr<log::EntryLog> log;
  metadata::Catalog catalog;
  log::RecoveryReport report;
  std::unique_ptr<GroupPeers> peers{};  // null on a standalone node
};
[[nodiscard]] Result<OpenedCatalog> open_catalog(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options);

}  // namespace sluice::node
