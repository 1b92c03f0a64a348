// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/left_data.hpp"

#include <algorithm>
#include <set>
#include <sstream>
#include <string>
#include <system_error>

#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/base/files.hpp"
#include "runtime/config/jobs/history.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/user_state.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace fs = std::filesystem;
namespace {

struct NearbyDaemon {
  fs::path file{};
  fs::path data_dir{};
  fs::path connectors_dir{};
};

bool is_same_directory(const fs::path& one, const fs::path& other) {
  std::error_code ignored;
  return fs::equivalent(one, other, ignored);
}

// Resolves no references, because these files may belong to other users.
std::vector<NearbyDaemon> daemons_above(fs::path directory) {
  std::set<fs::path> places{"/etc/sluice"};
  while (places.insert(directory).second) directory = directory.parent_path();
  std::vector<NearbyDaemon> daemons;
  for (const fs::path& place : places) {
    for (const fs::path& file : toml_files_in(place)) {
      const Tree document = toml_or_empty(file);
      const std::string data_dir = string_at(document, "data_dir");
      const std::string connectors = string_at(document, "connectors_dir");
      if (!data_dir.empty() || file.filename() == "sluice.toml")
        daemons.push_back({file, place / data_dir, place / (connectors.empty() ? "connectors.d" : connectors)});
    }
  }
  return daemons;
}

std::set<fs::path> directories_near(const fs::path& file, const DaemonConfig& daemon) {
  std::error_code ignored;
  const fs::path own = file.parent_path();
  std::set<fs::path> places{own, own.parent_path(), daemon.file.parent_path(), fs::canonical(file, ignored).parent_path(),
                            fs::current_path(ignored)};
  std::error_code error;
  for (fs::directory_iterator entry(daemon.file.parent_path(), error), end; !error && entry != end; entry.increment(error)) {
    if (entry->is_directory(ignored)) places.insert(entry->path());
  }
  return places;
}

// A different file that is still in `directory` is another job with the same name.
bool came_from(const JobFile& job, const fs::path& directory, const fs::path& data_dir) {
  const auto name = recorded_job_file(data_dir, job.name);
  if (!name || is_same_directory(directory, fs::path(job.origin.file).parent_path())) return false;
  const auto text = files::read(directory / *name);
  return !text || *text == files::read(job.origin.file).value_or("");
}

// The file with a line for each directory in which this user has run a job of this name. Empty if the user has no home.
fs::path job_place_file(const std::string& job, const Environment& environment) {
  const auto state = user_state_directory(environment);
  return state ? *state / "sluice/jobs" / job : fs::path();
}

// Leaves out the directories that no longer hold the job's data.
std::set<std::string> remembered_places(const std::string& job, const Environment& environment) {
  std::istringstream lines(files::read(job_place_file(job, environment)).value_or(""));
  std::set<std::string> places;
  for (std::string place; std::getline(lines, place);) {
    if (std::error_code ignored; fs::exists(fs::path(place) / kJobDataDirectory / job, ignored)) places.insert(place);
  }
  return places;
}

// Under sudo, HOME can be that of another user, who could not use a directory that root creates there.
bool is_below_own_directory(fs::path path) {
  struct stat status{};
  while (stat(path.c_str(), &status) != 0 && path.has_relative_path()) path = path.parent_path();
  return status.st_uid == geteuid();
}

}  // namespace

void remember_job_place(const std::string& job, const fs::path& data_dir, const Environment& environment) {
  const fs::path file = job_place_file(job, environment);
  const fs::path place = data_dir.parent_path().parent_path();
  if (file.empty() || data_dir != place / kJobDataDirectory / job || !is_below_own_directory(file)) return;
  std::set<std::string> places = remembered_places(job, environment);
  if (!places.insert(place.string()).second) return;
  std::error_code ignored;
  fs::create_directories(file.parent_path(), ignored);
  // A service may have no writable home.
  [[maybe_unused]] const auto written = files::write_atomically(file, fmt::format("{}\n", fmt::join(places, "\n")));
}

void refuse_left_data(const JobFile& job, const DaemonConfig& daemon, const fs::path& data_dir, const Environment& environment,
                      std::vector<Finding>& findings) {
  if (recorded_job_file(data_dir, job.name)) return;
  const auto refuse = [&](const fs::path& left, const std::string& to_continue) {
    findings.push_back(
        error_at(job.origin, fmt::format("the job `{}` has its data in {}, and would load everything again here; to continue, "
                                         "{}; to start over, give the job another `name`",
                                         job.name, left.string(), to_continue)));
  };
  const bool has_own_data = runs_one_job_file(daemon) || runs_job_set(daemon);
  std::set<fs::path> places = directories_near(job.origin.file, daemon);
  for (const std::string& remembered : remembered_places(job.name, environment)) {
    const fs::path place = remembered;
    // At a distance, a copy of a file is a job of its own, and so is a file with other plugins.
    const fs::path left = place / kJobDataDirectory / job.name;
    const auto name = recorded_job_file(left, job.name);
    if (std::error_code ignored; name && !fs::exists(place / *name, ignored) && ran_with_same_plugins(left, job)) places.insert(place);
  }
  for (const fs::path& place : places) {
    const fs::path left = place / kJobDataDirectory / job.name;
    if (has_own_data && came_from(job, place, left))
      return refuse(left, fmt::format("move that directory to {} and check the job's relative paths", data_dir.string()));
    if (!has_own_data && recorded_job_file(left, job.name))
      return refuse(left, fmt::format("keep the file in {} and pass it to `sluice run` with the other job files", place.string()));
  }
  if (!has_own_data) return;
  for (const NearbyDaemon& other : daemons_above(fs::path(job.origin.file).parent_path())) {
    if (came_from(job, other.connectors_dir, other.data_dir))
      return refuse(other.data_dir, fmt::format("keep the file in {}", other.connectors_dir.string()));
  }
}

bool is_connectors_dir(const fs::path& directory) {
  return std::ranges::any_of(daemons_above(directory),
                             [&](const NearbyDaemon& daemon) { return is_same_directory(daemon.connectors_dir, directory); });
}

Result<void> refuse_job_of_other_daemon(const fs::path& file, const fs::path& data_dir) {
  const std::string name = job_name(toml_or_empty(file));
  if (recorded_job_file(data_dir, name)) return {};
  for (const NearbyDaemon& daemon : daemons_above(file.parent_path())) {
    if (!is_same_directory(daemon.connectors_dir, file.parent_path()) || !recorded_job_file(daemon.data_dir, name)) continue;
    return fail(Errc::kInvalid, fmt::format("the job `{}` has its data in {}, and would load everything again here; run `sluice run {}`",
                                            name, daemon.data_dir.string(), daemon.file.string()));
  }
  return {};
}

}  // namespace sluice::config
