// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/options.hpp"

#include "runtime/base/logging.hpp"

namespace sluice::placement::cluster {

std::shared_ptr<node::ClusterOptions> options_of(const config::DaemonConfig& daemon) {
  if (!daemon.cluster || daemon.cluster->members.size() == 1) return nullptr;
  const config::ClusterConfig& config = *daemon.cluster;
  auto out = std::make_shared<node::ClusterOptions>();
  out->bus = {.cluster = config.name,
              .listen = config.listen,
              .secret = config.secret,
              .previous_secret = config.previous_secret,
              .read_buffer_size = daemon.message_bus.replica_read_buffer_size};
  for (const config::ClusterMember& member : config.members) {
    if (member.name == config.node) out->bus.self = narrow<bus::PeerIndex>(out->bus.members.size());
    out->bus.members.push_back({member.name, member.address});
  }
  out->on_event = [](const std::string& line) { logging::Logger().info("cluster: {}", line); };
  return out;
}

}  // namespace sluice::placement::cluster
