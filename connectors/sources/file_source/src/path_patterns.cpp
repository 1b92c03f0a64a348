// SPDX-License-Identifier: Apache-2.0
#include "path_patterns.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "connectors/lib/readers/input_list.hpp"
#include "connectors/lib/readers/parquet_reader.hpp"
#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"
#include "docker.hpp"

namespace sluice::file_source {
namespace {

// A relative pattern matches the end of a path.
std::string anchored_exclusion(const std::string& pattern) {
  std::string normal = std::filesystem::path(pattern).lexically_normal().string();
  while (normal.starts_with("../")) normal.erase(0, 3);
  if (normal.ends_with('/')) normal += "**";
  return normal.starts_with('/') ? normal : "**/" + normal;
}

bool is_for_containers_in(const std::string& prefix, const Glob& glob) {
  if (!prefix.ends_with("/containers/") && glob.file_pattern().find("json.log") == std::string::npos) return false;
  return glob.is_match(glob.after(log_of_container(prefix + std::string(kContainerIdBytes, '0'))));
}

Listing planned_files(const readers::Plan& plan) {
  Listing listing;
  for (const auto& [name, input] : plan.inputs()) {
    if (const std::optional<FileStatus> status = try_status_of_path(input.path)) {
      listing.files.emplace(status->id, Listing::File{input.path, *status});
      listing.devices.insert(status->id.device);
    } else {
      listing.problems.emplace(input.path, input.shown + " was deleted or moved during the copy");
    }
  }
  return listing;
}

}  // namespace

std::string directory_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

bool Listing::proves_absence_of(const std::string& path) const {
  return std::none_of(problems.begin(), problems.end(), [&](const auto& problem) { return path.starts_with(problem.first); });
}

PathPatterns::PathPatterns(const std::vector<std::string>& paths, const std::vector<std::string>& exclude, readers::Options reading)
    : patterns_(paths), reading_(std::move(reading)) {
  for (const std::string& pattern : paths) paths_.emplace_back(pattern, Glob::parse(pattern));
  for (const std::string& pattern : exclude) {
    if (pattern.find('/') == std::string::npos) {
      for (const Glob& glob : Glob::parse(pattern)) excluded_names_.push_back(glob.file_pattern());
    } else {
      for (Glob& glob : Glob::parse(anchored_exclusion(pattern), /*match_hidden=*/true)) excluded_paths_.push_back(std::move(glob));
    }
  }
}

bool PathPatterns::is_excluded(const std::string& path) const {
  if (has_container_environment(path)) return true;
  const char* name = path.c_str() + (path.rfind('/') + 1);
  for (const std::string& pattern : excluded_names_) {
    if (::fnmatch(pattern.c_str(), name, 0) == 0) return true;
  }
  if (excluded_paths_.empty()) return false;
  const std::string normal = std::filesystem::path(path).lexically_normal().string();
  return std::any_of(excluded_paths_.begin(), excluded_paths_.end(), [&](const Glob& glob) { return glob.is_match(glob.after(normal)); });
}

bool PathPatterns::matches(const std::string& path) const {
  const auto is_match = [&](const Glob& glob) { return glob.is_match(glob.after(path)); };
  return !is_excluded(path) &&
         std::ranges::any_of(paths_, [&](const auto& pattern) { return std::ranges::any_of(pattern.second, is_match); });
}

Listing PathPatterns::list() const {
  if (reading_.plan && !reading_.plan->inputs().empty()) return planned_files(*reading_.plan);
  Listing listing;
  for (const auto& [pattern, globs] : paths_) {
    Found found;
    for (const Glob& glob : globs) visit(glob, glob.after(""), "", listing, found);
    if (!found.file) listing.unmatched.push_back({pattern, found.directory, found.awaits_containers});
  }
  for (const auto& [directory, table] : listing.tables)
    std::erase_if(listing.files, [&log = table.log](const auto& file) { return file.second.path.starts_with(log); });
  std::erase_if(listing.other_names, [&](const auto& name) { return !listing.files.contains(name.first); });
  return listing;
}

void PathPatterns::add_file(const Glob& glob, const std::string& path, const FileStatus& status, Listing& listing, Found& found) const {
  if (reading_.list && reading_.list->find(path) == nullptr) {
    found.file = true;
    return;
  }
  const bool is_parquet = readers::is_named_parquet(reading_, path);
  if (parquet::is_hidden(path, is_parquet, glob.components())) return;
  found.file = true;
  listing.devices.insert(status.id.device);
  if (reading_.skips_uploads && !reading_.list && readers::is_unwanted_upload(path, patterns_)) {
    listing.uploads.insert(path);
    return;
  }
  const auto names_in = [&](const std::string& directory) {
    const auto [known, added] = found.table_logs.try_emplace(directory);
    if (added && !is_excluded(directory)) {
      for (const DirectoryEntry& entry : try_list_directory(directory)) known->second.push_back(entry.name);
    }
    return std::span<const std::string>(known->second);
  };
  // A file that the pattern names is wanted for itself.
  if (is_parquet && glob.file_pattern().find_first_of("*?[") != std::string::npos) {
    if (const auto table = parquet::find_logged_table(path, names_in)) {
      listing.tables.emplace(table->directory, *table);
      return;
    }
  }
  const auto [known, added] = listing.files.emplace(status.id, Listing::File{path, status});
  if (!added && known->second.path != path) listing.other_names.emplace(status.id, path);
}

void PathPatterns::visit(const Glob& glob, const Glob::States& states, const std::string& path, Listing& listing, Found& found) const {
  if (states.empty()) return;
  const std::string rooted = path.empty() ? "/" : path;
  try {
    FileStatus status;
    if (!status_of_path(rooted, status)) return;
    if (status.regular && glob.is_match(states) && (reading_.list || !is_excluded(path))) add_file(glob, path, status, listing, found);
    if (!status.directory || !glob.expects_more(states)) return;
    if (glob.expects_file(states)) {
      found.directory = true;
      listing.directories.insert(rooted);
      listing.devices.insert(status.id.device);
    }
    if (std::string name; glob.expects_literal(states, name)) {
      return visit(glob, glob.step(states, name, false), path + '/' + name, listing, found);
    }
    if (!glob.expects_file(states)) listing.parents.insert(rooted);
    const std::string prefix = path + '/';
    found.awaits_containers = found.awaits_containers || is_for_containers_in(prefix, glob);
    for (const DirectoryEntry& entry : list_directory(rooted)) {
      visit(glob, glob.step(states, entry.name, entry.is_directory), prefix + entry.name, listing, found);
    }
  } catch (const std::system_error& e) {
    // The second test lets "directory/**" exclude a directory that cannot be listed.
    if (is_excluded(path) || is_excluded(path + '/')) return;
    found.file = true;  // it may hide a match
    listing.problems.emplace(rooted, e.what());
  }
}

std::vector<std::string> patterns_within(const std::string& folder, const std::vector<std::string>& patterns) {
  const std::string directory = folder == "/" ? "" : folder;
  std::vector<std::string> within;
  for (const std::string& pattern : patterns) {
    for (const Glob& glob : Glob::parse(pattern)) {
      if (glob.expects_file(glob.after(directory))) within.push_back(Glob::escape(directory) + '/' + glob.file_pattern());
    }
  }
  return within;
}

}  // namespace sluice::file_source
