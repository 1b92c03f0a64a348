// SPDX-License-Identifier: Apache-2.0
// Where a backup of a cluster ends in each log. ADR 40 has the reasoning.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/base/u128.hpp"
#include "core/node/disk/data_directory.hpp"

namespace sluice::node {
class Node;
}

namespace sluice::backup {

// A committed entry. Op 0 is the start of the log, and its id has no meaning.
struct CommittedEntry {
  Op op{};
  U128 id{};
};

// Every entry up to `positions` is copied unchanged. From there to `records`, only the records are copied.
// Every `records` was taken after every `positions`, so no source state or sink offset covers a record that is not in the backup.
struct PartitionCut {
  CommittedEntry positions{};
  CommittedEntry records{};
  // Connector keys whose source states stay valid up to `records`, because they cover no record beyond the cut of another partition.
  std::set<std::string, std::less<>> settled_sources{};
};

struct ClusterCut {
  U128 cluster_id{};
  Op catalog_op{};
  std::uint64_t catalog_hash = 0;  // Catalog::hash() at catalog_op
  std::map<node::GroupDirectory, PartitionCut> partitions{};
};

// Returns a cut that includes every write acknowledged before the call, and that the local replicas have applied. Blocks.
// Errors: node.no_quorum, node.replica_behind, node.busy if topics were created or deleted meanwhile, and those of a partition.
[[nodiscard]] Result<ClusterCut> take_cut(node::Node& node);

}  // namespace sluice::backup
