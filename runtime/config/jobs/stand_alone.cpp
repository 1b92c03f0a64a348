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

bool accepts_any_port(const DaemonConfig& daemon) {
  return runs_one_job_file(daemon) && !daemon.settings.contains("http.address");
}

std::string suggest_job_files(const std::filesystem::path& missing) {
  const std::filesystem::path directory = missing.parent_path();
  std::set<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory / ".", error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    std::error_code ignored;
    if (name.starts_with('.') || !name.ends_with(".toml") || !entry->is_regular_file(ignored)) continue;
    const auto document = parse_toml(files::read(entry->path()).value_or(""), name);
    if (document && is_job_file(*document)) names.insert((directory / name).string());
  }
  return names.empty() ? "" : fmt::format("; name a job file with --config: {}", fmt::join(names, ", "));
}

}  // namespace sluice::config
