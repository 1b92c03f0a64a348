// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/peer_space.hpp"

namespace sluice::app {

std::vector<std::uint64_t> free_bytes_of_peers(const node::Cluster* cluster) {
  std::vector<std::uint64_t> free_bytes;
  if (cluster == nullptr) return free_bytes;
  const node::ClusterStatus status = cluster->status();
  for (std::size_t i = 0; i < status.members.size(); ++i) {
    const node::MemberStatus& member = status.members[i];
    if (i != status.self && member.reachable && member.readings.free_bytes) free_bytes.push_back(*member.readings.free_bytes);
  }
  return free_bytes;
}

}  // namespace sluice::app
