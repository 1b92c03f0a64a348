// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/cluster_schema.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <sluice/size.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kClusterValueBytesMax = 100;

std::optional<std::string> validate_listen_address(const Tree& value) {
  const auto& text = std::get<std::string>(value.value);
  const auto address = split_host_port(text);
  const bool printable = std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~' && c != '/'; });
  if (printable && address && address->port.value_or(0) != 0) return std::nullopt;
  return fmt::format("is `{}`; it must be host:port with a port other than 0, such as 127.0.0.1:7401",
                     clean_text(text, kClusterValueBytesMax));
}

bool is_wildcard_address(std::string_view text) {
  return text.starts_with("0.0.0.0:") || text.starts_with("[::]:");
}

std::optional<std::string> validate_member_address(const Tree& value) {
  if (auto problem = validate_listen_address(value)) return problem;
  const auto& text = std::get<std::string>(value.value);
  if (!is_wildcard_address(text)) return std::nullopt;
  return fmt::format("is `{}`, which other nodes cannot connect to; a wildcard address belongs in `cluster.listen`", text);
}

std::optional<std::string> validate_read_buffer(const Tree& value) {
  const auto& text = std::get<std::string>(value.value);
  const std::uint64_t bytes = parse_size(text).value_or(Size{0}).bytes;
  if (bytes == 0 || bytes >= 4 * kKiB.bytes) return std::nullopt;
  return fmt::format("is {}; allowed: 0, or 4KiB to 16MiB", text);
}

bool is_remote_address(std::string_view text) {
  const auto address = split_host_port(text);
  return address && !is_loopback(address->host);
}

void require_member(const ClusterConfig& cluster, std::string_view key, const Tree& node, std::vector<Finding>& findings) {
  const auto& name = std::get<std::string>(node.value);
  std::vector<std::string_view> names;
  for (const ClusterMember& member : cluster.members) {
    if (member.name == name) return;
    names.push_back(member.name);
  }
  findings.push_back(error_at(node.origin, fmt::format("`{}` is `{}`, which is not in `cluster.members`: {}", key,
                                                       clean_text(name, kClusterValueBytesMax), fmt::join(names, ", "))));
}

void require_unique(const Tree& members, std::string_view key, std::vector<Finding>& findings) {
  std::set<std::string_view> seen;
  for (const Tree& member : std::get<Tree::Array>(members.value)) {
    const Tree* value = member.find(key);
    if (value == nullptr) continue;
    const auto& text = std::get<std::string>(value->value);
    if (!seen.insert(text).second)
      findings.push_back(error_at(value->origin, fmt::format("two cluster members have the {} `{}`", key, text)));
  }
}

void check_keys_on_nodes(const ClusterConfig& cluster, const Tree& key, std::span<const std::string> keys, std::vector<Finding>& findings) {
  std::set<std::string> taken(keys.begin(), keys.end());
  for (const ClusterMember& member : cluster.members) {
    const std::string derived = key_on_node(std::get<std::string>(key.value), member.name);
    const bool fits = derived.size() <= kConnectorKeyBytesMax;
    if (fits && taken.insert(derived).second) continue;
    findings.push_back(error_at(
        key.origin, fmt::format("on node {} this connector's key becomes `{}`, which {}", member.name, derived,
                                fits ? "another connector or node already uses" : fmt::format("exceeds {} bytes", kConnectorKeyBytesMax))));
  }
}

}  // namespace

std::optional<std::string> validate_advertised_address(const Tree& value) {
  if (auto problem = validate_listen_address(value)) return problem;
  const auto& text = std::get<std::string>(value.value);
  if (!is_wildcard_address(text)) return std::nullopt;
  return fmt::format("is `{}`, which clients cannot connect to; a wildcard address belongs in `kafka_api.address`", text);
}

Schema cluster_schema() {
  const Schema member{
      .kind = Kind::kTable,
      .members = {
          {.name = "name", .description = "Name of the node.", .is_required = true, .maximum = 64, .judge = judge_topic_name},
          {.name = "address",
           .description = "`host:port` at which other nodes reach it.",
           .is_required = true,
           .judge = validate_member_address},
          {.name = "kafka_address", .description = "`host:port` at which Kafka clients reach it.", .judge = validate_advertised_address},
          {.name = "kafka_addresses",
           .kind = Kind::kMap,
           .description = "The same for each of `kafka_api.listeners`, by name.",
           .members = {{.description = "`host:port`", .judge = validate_advertised_address}}}}};
  return {
      .name = "cluster",
      .kind = Kind::kTable,
      .description = "Replication across several daemons. Omit this table to run a single node.",
      .members = {
          {.name = "name",
           .description = "Name of the cluster, the same on every node.",
           .is_required = true,
           .maximum = 64,
           .judge = judge_topic_name},
          {.name = "node", .description = "Name of this node in `members`.", .is_required = true, .maximum = 64, .judge = judge_topic_name},
          {.name = "secret",
           .description = "Shared secret that authenticates the nodes. Required unless every address is a loopback address.",
           .is_secret = true,
           .judge = judge_not_empty},
          {.name = "previous_secret",
           .description = "A second secret that is also accepted while you rotate `secret`.",
           .is_secret = true,
           .judge = judge_not_empty},
          {.name = "members",
           .kind = Kind::kArray,
           .description = "The 1, 3 or 5 nodes, each with a unique `name` and `address` (`host:port`). Use the same list on every node. An "
                          "optional `kafka_address` tells Kafka clients where to reach a node; "
                          "the default is the host of its `address` with the port of `kafka_api.address`. "
                          "The table `kafka_addresses` does the same for each of `kafka_api.listeners`.",
           .is_required = true,
           .minimum = 1,
           .maximum = 5,
           .members = {member}},
          {.name = "listen",
           .description = "`host:port` on which this node accepts connections from other nodes.",
           .default_note = "this node's address in `members`",
           .judge = validate_listen_address},
      }};
}

Schema message_bus_schema() {
  return {.name = "message_bus",
          .kind = Kind::kTable,
          .description = "Connections between cluster nodes.",
          .members = {{.name = "replica_read_buffer_size",
                       .kind = Kind::kSize,
                       .description = "Read-ahead buffer per connection, at least 4KiB. 0 disables buffering.",
                       .default_toml = "\"32KiB\"",
                       .minimum = 0,
                       .maximum = 16LL << 20,
                       .judge = validate_read_buffer}}};
}

void check_cluster(const ClusterConfig& cluster, const Tree& table, std::vector<Finding>& findings) {
  const Tree& members = *table.find("members");
  if (cluster.members.size() % 2 == 0) {
    findings.push_back(
        error_at(members.origin, fmt::format("`cluster.members` has {} nodes; a cluster needs 1, 3 or 5", cluster.members.size())));
  }
  require_unique(members, "name", findings);
  require_unique(members, "address", findings);
  if (const Tree* node = table.find("node")) require_member(cluster, "cluster.node", *node, findings);
  if (!cluster.secret.empty()) return;
  if (is_remote_address(cluster.listen) || std::ranges::any_of(cluster.members, is_remote_address, &ClusterMember::address)) {
    findings.push_back(error_at(members.origin,
                                "`cluster.secret` is required unless every address is a loopback address; for example, set secret = "
                                "\"${file:/etc/sluice/cluster.key}\""));
  } else if (const Tree* previous = table.find("previous_secret")) {
    findings.push_back(error_at(previous->origin, "`cluster.previous_secret` requires `cluster.secret`"));
  }
}

void check_pinned_node(const DaemonConfig& daemon, const Tree& connector, bool node_local, std::span<const std::string> keys,
                       std::vector<Finding>& findings) {
  const Tree* node = connector.find("node");
  if (node == nullptr) {
    if (!node_local || !daemon.cluster || daemon.cluster->members.size() == 1) return;
    findings.push_back(error_at(connector.origin,
                                "this connector uses local files or ports, so it cannot move between nodes; set node = \"NAME\", or node = "
                                "\"*\" to run it on every node"));
  } else if (std::get<std::string>(node->value) == kEveryNode) {
    if (const Tree* key = connector.find("key"); key != nullptr && daemon.cluster)
      check_keys_on_nodes(*daemon.cluster, *key, keys, findings);
  } else if (daemon.cluster) {
    require_member(*daemon.cluster, "node", *node, findings);
  } else if (!daemon.kafka) {
    findings.push_back(error_at(node->origin, "`node` names a cluster member, but the daemon has no [cluster] table; remove `node`"));
  }
}

}  // namespace sluice::config
