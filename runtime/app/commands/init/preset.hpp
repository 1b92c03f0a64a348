// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"

namespace sluice::app {

// Starting values for a new connector file.
struct Preset {
  boost::json::object plugin_config{};
  boost::json::object batching{};
  boost::json::object for_change_events{};  // sinks: added to plugin_config if the source has change_topics
  boost::json::object for_mirror{};         // sources: added to plugin_config if the sink mirrors; all events then use one topic
  bool mirrors = false;                     // sinks: applies whole transactions and follows schema changes
  std::string change_topics{};              // sources: glob of the topics that receive change events
  std::string directory{};                  // created beside sluice.toml
  std::string ordering{};
};

// The connector's entry in presets.toml, else its config.example.toml without the values that need an environment variable or a secret
// file. The preset of a third-party connector is empty.
[[nodiscard]] Result<Preset> find_preset(std::string_view connector);

}  // namespace sluice::app
