// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/cluster/local_connectors.hpp"

#include "core/base/checksum.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::cluster {
namespace {

constexpr std::uint64_t kDigestedBytesMax = 16U << 20;

Definition definition_of(const config::ConnectorConfig& config) {
  Definition out{.pinned = !config.node.empty(), .is_sink = config.type == config::ConnectorType::kSink, .plugin = config.plugin};
  if (config.origin.file.starts_with(config::kStoredOrigin)) {
    out.digest = config.origin.file;
  } else if (const auto text = storage::read_file(storage::posix_storage(), config.origin.file, kDigestedBytesMax)) {
    out.digest = to_hex(xxh3_128(*text));
  }
  for (const config::StreamConfig& stream : config.streams) out.topics.push_back(client::to_string(stream.name));
  out.topics.push_back(client::to_string(pipeline::dead_letter_topic(config.key)));
  return out;
}

}  // namespace

LocalConnectors LocalConnectors::of(pipeline::DesiredState loaded, const std::string& node, const Inventory& previous) {
  LocalConnectors out{.files = {.rejected = std::move(loaded.rejected)}};
  for (pipeline::DesiredConnector& connector : loaded.connectors) {
    config::ConnectorConfig& config = connector.config;
    if (config.node == config::kEveryNode) {
      config.key = config::key_on_node(config.key, node);
    } else if (!config.node.empty() && config.node != node) {
      continue;
    }
    if (out.inventory.contains(config.key)) {
      out.files.rejected.push_back(
          {config.key, config.origin.file,
           fmt::format("{}: key '{}' is also the key of a connector with node = \"*\" on this node", config.origin.file, config.key)});
      continue;
    }
    const bool keeps_previous = !connector.config_rejected.empty() && previous.contains(config.key);
    out.inventory[config.key] = keeps_previous ? previous.at(config.key) : definition_of(config);
    out.files.connectors.push_back(std::move(connector));
  }
  return out;
}

pipeline::DesiredState LocalConnectors::select(const std::map<std::string, Epoch>& owned) const {
  pipeline::DesiredState out{.rejected = files.rejected};
  for (const pipeline::DesiredConnector& connector : files.connectors) {
    if (const auto found = owned.find(connector.config.key); found != owned.end())
      out.connectors.emplace_back(connector).placement = found->second;
  }
  return out;
}

std::map<std::string, pipeline::Change> diff_files(const pipeline::DesiredState& before, const pipeline::DesiredState& after) {
  using pipeline::Change;
  std::map<std::string, Change> changes;
  std::map<std::string, const pipeline::DesiredConnector*> old;
  for (const auto& connector : before.connectors) {
    old[connector.config.key] = &connector;
    changes[connector.config.key] = {connector.config.key, Change::Action::kRemoved};
  }
  for (const auto& connector : after.connectors) {
    const std::string& key = connector.config.key;
    Change& change = changes[key] = {key, Change::Action::kAdded, connector.config_rejected};
    if (old.contains(key))
      change.action = pipeline::needs_restart(*old[key], connector) ? Change::Action::kChanged : Change::Action::kUnchanged;
  }
  for (const auto& rejected : after.rejected) changes[rejected.key] = {rejected.key, Change::Action::kRejected, rejected.message};
  return changes;
}

}  // namespace sluice::cluster
