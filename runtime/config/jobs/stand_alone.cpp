// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/stand_alone.hpp"

#include <set>
#include <system_error>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/left_data.hpp"

namespace sluice::config {
namespace {

std::set<std::string> job_files_in(const std::filesystem::path& directory) {
  std::set<std::string> names;
  for (const std::filesystem::path& file : toml_files_in(directory)) {
    if (is_job_file(toml_or_empty(file))) names.insert(file.string());
  }
  return names;
}

}  // namespace

bool accepts_any_port(const DaemonConfig& daemon) {
  return (runs_one_job_file(daemon) || runs_job_set(daemon)) && !daemon.settings.contains("http.address");
}

std::filesystem::path default_config_file() {
  constexpr const char* kDaemonFile = "sluice.toml";
  std::error_code ignored;
  // Below a sluice.toml, the file may be in its connectors_dir. Run by itself, that job would deliver everything again.
  for (const std::filesystem::path directory : {".", ".."}) {
    if (std::filesystem::exists(std::filesystem::symlink_status(directory / kDaemonFile, ignored))) return kDaemonFile;
  }
  const std::set<std::string> names = job_files_in("");
  return names.size() == 1 && !is_connectors_dir(std::filesystem::current_path(ignored)) ? *names.begin() : kDaemonFile;
}

std::string suggest_job_files(const std::filesystem::path& missing) {
  const std::set<std::string> names = job_files_in(missing.parent_path());
  if (names.empty()) return "";
  return fmt::format("; name a job file with --config: {}{}", fmt::join(names, ", "),
                     names.size() > 1 ? ", or their directory for all" : "");
}

}  // namespace sluice::config
