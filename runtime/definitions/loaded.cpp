// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/loaded.hpp"

#include <filesystem>

#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/referenced_files.hpp"

namespace sluice::definitions {

FileVersions configuration_files(const config::DaemonConfig& daemon) {
  FileVersions out;
  for (const std::filesystem::path& file : config::job_set_files(daemon.job_paths)) out[file.string()] = config::file_version(file);
  if (config::runs_job_set(daemon)) return out;
  out[daemon.file.string()] = config::file_version(daemon.file);
  std::error_code error;
  for (std::filesystem::directory_iterator entry(daemon.connectors_dir, error), end; !error && entry != end; entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    if (path.extension() == ".toml" && !path.filename().string().starts_with('.')) out[path.string()] = config::file_version(path);
  }
  return out;
}

FileVersions changed_referenced_files(const Loaded& loaded) {
  FileVersions out;
  for (const config::ReferencedFile& file : loaded.referenced) {
    if (std::string version = config::file_version(file.path); version != file.version) out[file.path] = std::move(version);
  }
  return out;
}

std::size_t count_changed_files(const Loaded& loaded) {
  if (loaded.files.empty()) return 0;  // before the first load
  FileVersions changed = changed_referenced_files(loaded);
  const FileVersions current = configuration_files(loaded.daemon);
  for (const auto& [path, version] : current) {
    if (!loaded.files.contains(path) || loaded.files.at(path) != version) changed.try_emplace(path);
  }
  for (const auto& [path, version] : loaded.files) {
    if (!current.contains(path)) changed.try_emplace(path);
  }
  return changed.size();
}

}  // namespace sluice::definitions
