// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/stand_alone.hpp"

#include <set>
#include <system_error>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/base/files.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/toml/toml_reader.hpp"

namespace sluice::config {
namespace {

std::set<std::string> job_files_in(const std::filesystem::path& directory) {
  std::set<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory / ".", error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    std::error_code ignored;
    if (name.starts_with('.') || !name.ends_with(".toml") || !entry->is_regular_file(ignored)) continue;
    const auto document = parse_toml(files::read(entry->path()).value_or(""), name);
    if (document && is_job_file(*document)) names.insert((directory / name).string());
  }
  return names;
}

}  // namespace

bool accepts_any_port(const DaemonConfig& daemon) {
  return runs_one_job_file(daemon) && !daemon.settings.contains("http.address");
}

std::filesystem::path default_config_file() {
  constexpr const char* kDaemonFile = "sluice.toml";
  std::error_code ignored;
  // Below a sluice.toml, the file may be in its connectors_dir. Run by itself, that job would deliver everything again.
  for (const std::filesystem::path directory : {".", ".."}) {
    if (std::filesystem::exists(std::filesystem::symlink_status(directory / kDaemonFile, ignored))) return kDaemonFile;
  }
  const std::set<std::string> names = job_files_in("");
  return names.size() == 1 ? *names.begin() : kDaemonFile;
}

std::string suggest_job_files(const std::filesystem::path& missing) {
  const std::set<std::string> names = job_files_in(missing.parent_path());
  return names.empty() ? "" : fmt::format("; name a job file with --config: {}", fmt::join(names, ", "));
}

}  // namespace sluice::config
