// SPDX-License-Identifier: Apache-2.0
// How a connector's `node` setting applies to one cluster member.
#pragma once

#include <string>
#include <string_view>

#include "runtime/config/connector_config.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::config {

// The key under which a connector with node = "*" runs on `node`: "tail" on "Web-1" is "tail_web_1".
[[nodiscard]] inline std::string key_on_node(std::string_view key, std::string_view node) {
  std::string out = std::string(key) + '_';
  for (const char c : node) {
    if (c >= 'A' && c <= 'Z') {
      out += static_cast<char>(c - 'A' + 'a');
    } else if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
      out += c;
    } else if (out.back() != '_') {
      out += '_';
    }
  }
  if (out.back() == '_') out.pop_back();
  return out;
}

// Whether `node` pins a connector to another member. Only that member reads the connector's [plugin_config].
[[nodiscard]] inline bool is_pinned_elsewhere(const DaemonConfig& daemon, std::string_view node) {
  if (node.empty() || node == kEveryNode) return false;
  return daemon.kafka ? node != daemon.kafka->node : daemon.cluster && node != daemon.cluster->node;
}

}  // namespace sluice::config
