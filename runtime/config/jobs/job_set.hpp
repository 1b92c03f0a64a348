// SPDX-License-Identifier: Apache-2.0
// A job set is the daemon of `sluice run FILE...` or `sluice run DIRECTORY`. Each job keeps the data directory that it has when it runs by
// itself. See docs/adr/0099-job-sets.md.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// The daemon's own data, relative to the first job's directory. No job can have this name.
inline constexpr const char* kJobSetDataDirectory = "sluice-data/_daemon";
// In each data directory that a job set has open: its `job_paths`, as a JSON array. Commands find the daemon through it.
inline constexpr const char* kJobSetFile = "job_set";

[[nodiscard]] inline bool runs_job_set(const DaemonConfig& daemon) {
  return !daemon.job_paths.empty();
}

// The *.toml files of a directory that are not hidden, sorted.
[[nodiscard]] std::vector<std::filesystem::path> toml_files_in(const std::filesystem::path& directory);
// Returns an empty table if the file cannot be read or parsed.
[[nodiscard]] Tree toml_or_empty(const std::filesystem::path& file);

// The files of a job set that exist now. Skips the TOML files of other programs in a directory, but not those with a syntax error.
[[nodiscard]] std::vector<std::filesystem::path> job_set_files(const std::vector<std::filesystem::path>& job_paths);
// The sluice.toml of a job set in `directory`: the union of the jobs' [daemon] tables. Reports settings that differ.
[[nodiscard]] Tree daemon_of_job_set(const std::vector<std::filesystem::path>& job_paths, const std::filesystem::path& directory,
                                     std::vector<Finding>& findings);
// Returns a job's data directory, and reports the parts of its [daemon] that a job set cannot apply.
[[nodiscard]] std::string data_dir_in_job_set(const Tree& document, const DaemonConfig& daemon, const Environment& environment,
                                              std::vector<Finding>& findings);

// Reads the configuration of a running daemon again.
[[nodiscard]] Result<DaemonConfig> reload_daemon_config(const DaemonConfig& daemon, const Environment& environment);

[[nodiscard]] Result<void> publish_job_set(const DaemonConfig& daemon, const std::filesystem::path& data_dir);
// Empty if the directory has no kJobSetFile. A crash leaves the file behind.
[[nodiscard]] std::vector<std::filesystem::path> published_job_set(const std::filesystem::path& data_dir);

}  // namespace sluice::config
