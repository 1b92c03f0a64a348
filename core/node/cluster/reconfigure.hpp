// SPDX-License-Identifier: Apache-2.0
// Offline changes of a node's membership. Each call locks the data directory and blocks. See docs/guides/cluster.md.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/node/cluster/member_file.hpp"

namespace sluice::node {

// Prepares an empty directory for a founding member of a new cluster.
[[nodiscard]] Result<void> init_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat);
// Prepares an empty directory for a member of an existing cluster. The node does not vote in a group until it has copied that group.
[[nodiscard]] Result<void> join_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat);
// Moves the contents of the directory into a subdirectory, whose path it returns, and then joins.
[[nodiscard]] Result<std::string> replace_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat);

enum class Growth : std::uint8_t {
  kConverted,  // a standalone directory is now the first replica, to be copied to the other nodes
  kAssigned,   // such a copy now belongs to this node
  kExtended,   // a member of three is now a member of five
};
[[nodiscard]] Result<Growth> grow_member(storage::Storage& storage, const std::string& data_dir, const std::string& runtime_dir,
                                         const MemberSeat& seat);

// Turns a member's directory into that of a standalone node, which treats all of its logs as committed. The cluster id changes as in a
// restore, because offsets that only other nodes held will be used again.
[[nodiscard]] Result<void> leave_cluster(storage::Storage& storage, const std::string& data_dir);

// By directory: the newest view whose log the replica has adopted, or nothing if it has not finished copying from its peers.
using LogViews = std::map<std::string, std::optional<View>>;
[[nodiscard]] Result<LogViews> read_log_views(storage::Storage& storage, const std::string& data_dir);

}  // namespace sluice::node
