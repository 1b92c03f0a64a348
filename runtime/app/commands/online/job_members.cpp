// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/job_members.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/config/client_config.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/left_data.hpp"

namespace sluice::app {
namespace {

// Has no ends unless the file is a valid job file.
config::JobFile job_in_file(const std::filesystem::path& file) {
  std::vector<config::Finding> ignored;
  return config::read_job_file(config::toml_or_empty(file), ignored).value_or(config::JobFile());
}

config::JobFile job_of_stopped_daemon(const std::filesystem::path& file, const std::string& name) {
  const auto daemon = config::load_client_config(file, config::process_environment());
  const bool has_directory = daemon && !config::runs_one_job_file(*daemon);
  config::JobFile found;
  for (const std::filesystem::path& each : has_directory ? config::toml_files_in(daemon->connectors_dir) : std::vector{file}) {
    const config::JobFile job = job_in_file(each);
    const bool has_key = std::ranges::any_of(job.ends, [&](const auto& end) { return job.key_of(end) == name; });
    if (has_key || config::string_at(config::toml_or_empty(each), "key") == name) return {};
    if (job.name == name) found = job;
  }
  return found;
}

}  // namespace

void select_job_file(ServerOptions& server, const std::string& name) {
  std::error_code ignored;
  const std::filesystem::path directory = server.config == "sluice.toml" ? "" : server.config;
  if (!server.server.empty() || std::filesystem::exists(directory / "sluice.toml", ignored)) return;
  for (const std::filesystem::path& file : config::toml_files_in(directory)) {
    const config::JobFile job = job_in_file(file);
    if (std::ranges::none_of(job.ends, [&](const auto& end) { return job.name == name || job.key_of(end) == name; })) continue;
    if (!config::is_connectors_dir(std::filesystem::absolute(file, ignored).parent_path())) server.config = file;
    return;
  }
}

JobMembers find_job_members(const ServerOptions& server, const std::string& name) {
  JobMembers members;
  const auto remote = Remote::find(server);
  const Result<boost::json::value> listed = remote ? remote->get("/api/v1/connectors") : fail(remote.error());
  if (listed) {
    for (const boost::json::value& row : array_field(*listed, "connectors")) {
      if (text_field(row, "key") == name) return {};
      if (value_field(row, "enabled") == false && value_field(row, "type").is_string()) members.disabled.insert(text_field(row, "key"));
      if (value_field(row, "job") == boost::json::string_view(name))
        (value_field(row, "type") == "sink" ? members.sinks : members.sources).push_back(text_field(row, "key"));
    }
  } else if (server.server.empty()) {
    const config::JobFile job = job_of_stopped_daemon(server.config, name);
    for (const config::JobFile::End& end : job.ends) (end.is_source ? members.sources : members.sinks).push_back(job.key_of(end));
  }
  return members;
}

Result<std::string> only_member(const std::string& job, const std::vector<std::string>& keys) {
  if (keys.size() == 1) return keys.front();
  if (keys.empty()) return fail(Errc::kNotFound, fmt::format("the job `{0}` has no connector for this command; run `sluice why {0}`", job));
  return fail(Errc::kInvalidArgument, fmt::format("name one connector of the job `{}`: {}", job, fmt::join(keys, ", ")));
}

}  // namespace sluice::app
