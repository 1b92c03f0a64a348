// SPDX-License-Identifier: Apache-2.0
#include "core/bus/errc.hpp"

#include <array>

namespace sluice::bus {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 13> kTable{{
      {"bus.bad_options", ErrorKind::kInvalidInput,
       "A cluster or message bus setting is invalid. Correct the setting named in the message."},
      {"bus.listen_failed", ErrorKind::kGiveUp,
       "The node cannot accept cluster connections. Check that the address belongs to this machine, the port is free and the open file "
       "limit is not reached."},
      {"bus.unreachable", ErrorKind::kRetry,
       "There is no connection to a cluster member. Check that it is running and that firewalls allow the cluster ports."},
      {"bus.link_lost", ErrorKind::kRetry, "The connection to a cluster member closed or timed out. The nodes reconnect automatically."},
      {"bus.auth_failed", ErrorKind::kInvalidInput,
       "The peer did not prove that it has the cluster secret. Configure the same secret on every node."},
      {"bus.wrong_cluster", ErrorKind::kInvalidInput,
       "The peer belongs to another cluster. Check the cluster name and member addresses on both nodes."},
      {"bus.config_mismatch", ErrorKind::kConflict,
       "Two nodes disagree about cluster membership. List the same members in the same order on every node, and apply each membership "
       "change to all of them."},
      {"bus.unsupported_version", ErrorKind::kGiveUp,
       "The peer uses a protocol version that this release does not support. Upgrade the older node."},
      {"bus.refused", ErrorKind::kConflict,
       "A peer refused this node's connection. The message includes the peer's reason and error code."},
      {"bus.handshake_failed", ErrorKind::kRetry,
       "A connection did not complete the cluster handshake. Check that only Sluice nodes use the cluster port and that the peer is "
       "responsive."},
      {"bus.bad_frame", ErrorKind::kCorrupt,
       "A peer sent a malformed frame, so its connection was closed. If this repeats, check the peer and the network."},
      {"bus.frame_too_large", ErrorKind::kInvalidInput,
       "A peer announced a frame above the size limit, so its connection was closed. Check that both nodes run compatible releases."},
      {"bus.bad_message", ErrorKind::kCorrupt,
       "A peer sent a malformed replication message, which was discarded. Check that both nodes run compatible releases."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::bus
