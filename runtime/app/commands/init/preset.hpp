// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"

namespace sluice::app {

// Starting values for a new connector file.
struct Preset {
  boost::json::object plugin_config{};
  boost::json::object batching{};
  boost::json::object for_change_events{};  // sinks: added to plugin_config if the source has change_topics
  boost::json::object for_mirror{};         // sources: added to plugin_config if the sink mirrors
  boost::json::object for_source{};         // mirror sinks: overrides the source's for_mirror
  bool mirrors = false;                     // sinks: runs the mirror engine on change events
  bool whole_transactions = false;          // sinks: commits several tables together, so all events use one topic
  std::string change_topics{};              // sources: glob of the topics that receive change events
  std::vector<std::string> unique_names{};  // settings that name something on the server, which no other job may use
  std::string directory{};                  // created beside sluice.toml
  std::string ordering{};
};

// The connector's entry in presets.toml, else its config.example.toml without the values that need an environment variable or a secret
// file. The preset of a third-party connector is empty.
[[nodiscard]] Result<Preset> find_preset(std::string_view connector);

}  // namespace sluice::app
