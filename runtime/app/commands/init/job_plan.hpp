// SPDX-License-Identifier: Apache-2.0
// Writes the files of a new job, with the settings that runtime/config/jobs/planner.hpp derives.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"

namespace sluice::plugin {
class PluginCatalog;
}

namespace sluice::app {

// One end of a job. The overrides are JSON merge patches (RFC 7396) on the derived values, so null removes a key.
struct JobEnd {
  std::string plugin{};                 // a plugin id with or without "_source" or "_sink", or a path
  boost::json::object plugin_config{};  // overrides [plugin_config]
  boost::json::object connector{};      // overrides the rest of the connector's file, such as {"verify": null}
};

struct JobRequest {
  JobEnd source{};
  JobEnd sink{};
  std::string topic = "main/records";
  std::string unique_name{};  // for what the job creates at a server, such as a replication slot; random if empty
  std::vector<std::filesystem::path> plugin_path{};
  bool full = false;  // also list the settings that keep their default, as comments
  std::int64_t edition = 1;
  std::string job_name{};    // if set, the plan is the job file NAME.toml, and the overrides and `topic` do not apply
  bool writes_urls = false;  // in a job file, instead of each plugin's own address keys
};

struct JobFile {
  std::filesystem::path path{};
  std::string text{};
};

// Paths are relative to the job's directory.
struct JobPlan {
  std::vector<JobFile> files{};  // sluice.toml, the source's file, the sink's file; or one job file
  std::vector<std::filesystem::path> directories{};
  std::string source_key{};
  std::string sink_key{};
  std::string note{};  // a limit of the pair that the user should know before running it
};

// Fails with the reason if a plugin is missing or the pair cannot work. Writes nothing.
[[nodiscard]] Result<JobPlan> plan_job(plugin::PluginCatalog& catalog, JobRequest request);

// Creates the plan's directories and files in `root`. Writes nothing if one of the files exists.
[[nodiscard]] Result<void> write_job(const JobPlan& plan, const std::filesystem::path& root);

}  // namespace sluice::app
