// SPDX-License-Identifier: Apache-2.0
// Expands a job file into ordinary connector documents.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/known_plugins.hpp"

namespace sluice::config {

struct ExpandedSource {
  boost::json::object fixed_settings{};    // see PlannedJob
  boost::json::object source_settings{};   // the plugin settings that the user wrote
  bool holds_server_objects = false;       // the source creates something at its server, such as a replication slot
  boost::json::object implied_settings{};  // the values of fixed settings that a plan does not list
};

// Both lists have the order of JobFile::ends.
struct ExpandedJob {
  std::vector<Tree> connectors{};  // references are not resolved, and nothing is validated
  std::vector<ExpandedSource> sources{};
  std::set<std::string> replacing_sinks{};  // the keys of the mirrors that erase their target's rows because of the edition
  bool routes_tables = false;               // the source names its topics while it runs
  std::set<std::string> notes{};            // see PlannedSink
};

// The stream of a job's topics.
[[nodiscard]] std::string stream_of_job(const std::string& name);
[[nodiscard]] std::set<WantedPlugin> plugins_of(const JobFile& job, const DaemonConfig& daemon);

// `plugins` must have those of plugins_of(). Returns nothing after adding an error. The result depends on no stored state, so that all
// nodes of a cluster agree on it.
[[nodiscard]] std::optional<ExpandedJob> expand_job(const JobFile& job, const DaemonConfig& daemon, const KnownPlugins& plugins,
                                                    std::vector<Finding>& findings);

}  // namespace sluice::config
