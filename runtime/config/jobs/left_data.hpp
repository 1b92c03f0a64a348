// SPDX-License-Identifier: Apache-2.0
// Finds the data that a job file left behind when it moved to another directory or daemon. All functions read the disk.
//
// The search covers the job's earlier directories, which are noted in ~/.local/state/sluice/jobs. It also looks beside the job file and the
// daemon's file, one directory up and down, in the current directory, and in the daemons whose files are above the job or in /etc/sluice.
// It cannot find data that is anywhere else.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::config {

// Notes in the user's state directory, if that is writable, where a job keeps data beside its file.
void remember_job_place(const std::string& job, const std::filesystem::path& data_dir, const Environment& environment);

// Adds an error if the job has not run in `data_dir`, but in a data directory nearby or in a remembered place.
void refuse_left_data(const JobFile& job, const DaemonConfig& daemon, const std::filesystem::path& data_dir, const Environment& environment,
                      std::vector<Finding>& findings);

// Whether a daemon's file in or above this absolute directory, or in /etc/sluice, has it as its `connectors_dir`.
[[nodiscard]] bool is_connectors_dir(const std::filesystem::path& directory);
// Fails if a daemon has run this job file from its `connectors_dir`, and the job has not run in `data_dir`. Only a start calls this, so
// that `sluice check connectors.d/JOB.toml` passes.
[[nodiscard]] Result<void> refuse_job_of_other_daemon(const std::filesystem::path& file, const std::filesystem::path& data_dir);

}  // namespace sluice::config
