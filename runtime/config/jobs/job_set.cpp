// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/job_set.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <system_error>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/files.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/references.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

// These need a single log, or would change the other jobs' connectors.
bool is_unshared_daemon_key(std::string_view key) {
  constexpr std::array<std::string_view, 6> kKeys{"backend", "cluster", "kafka_api", "registry_api", "defaults", "connectors_dir"};
  return std::ranges::count(kKeys, key) > 0;
}

bool is_toml_of_other_program(const fs::path& file) {
  const auto text = files::read(file);
  if (!text) return false;
  const auto document = parse_toml(*text, file.string());
  return document && !is_job_file(*document) && document->find("plugin") == nullptr;
}

void add_shared_setting(Tree& shared, const TreeMember& member, const std::string& parent, std::vector<Finding>& findings) {
  Tree* const known = shared.find(member.key);
  const std::string path = parent + "." + member.key;
  if (known == nullptr) {
    shared.get<Tree::Table>()->push_back(member);
  } else if (known->get<Tree::Table>() != nullptr && member.value.get<Tree::Table>() != nullptr) {
    for (const TreeMember& inner : *member.value.get<Tree::Table>()) add_shared_setting(*known, inner, path, findings);
  } else if (tree_to_json(*known) != tree_to_json(member.value)) {
    findings.push_back(error_at(
        member.key_origin,
        fmt::format("`{}` has another value at {}; these jobs share a daemon, so remove one of them", path, to_string(known->origin))));
  }
}

Tree::Table written_daemon_settings(const Tree& document) {
  const Tree* const table = document.find("daemon");
  return table != nullptr && table->get<Tree::Table>() != nullptr ? *table->get<Tree::Table>() : Tree::Table();
}

}  // namespace

std::vector<fs::path> toml_files_in(const fs::path& directory) {
  std::set<fs::path> found;
  std::error_code error;
  for (fs::directory_iterator entry(directory / ".", error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    std::error_code ignored;
    if (!name.starts_with('.') && name.ends_with(".toml") && entry->is_regular_file(ignored)) found.insert(directory / name);
  }
  return {found.begin(), found.end()};
}

Tree toml_or_empty(const fs::path& file) {
  return parse_toml(files::read(file).value_or(""), file.string()).value_or(Tree());
}

std::vector<fs::path> job_set_files(const std::vector<fs::path>& job_paths) {
  std::set<fs::path> found;
  for (const fs::path& path : job_paths) {
    std::error_code error;
    if (!fs::is_directory(path, error) && (fs::exists(path, error) || error)) found.insert(path);
    for (const fs::path& file : toml_files_in(path)) {
      if (!is_toml_of_other_program(file)) found.insert(file);
    }
  }
  return {found.begin(), found.end()};
}

Tree daemon_of_job_set(const std::vector<fs::path>& job_paths, const fs::path& directory, std::vector<Finding>& findings) {
  Origin origin;
  origin.file = (directory / "").string();
  Tree shared(Tree::Table{{"data_dir", origin, Tree(std::string(kJobSetDataDirectory), origin)}}, origin);
  for (const fs::path& file : job_set_files(job_paths)) {
    if (file.parent_path() != directory) continue;
    const std::string text = files::read(file).value_or("");
    const auto document = parse_toml(text, file.string());
    // Any other syntax error rejects only its job. This one would leave the API open.
    if (!document && text.contains("api_keys")) findings.push_back(document.error());
    for (const TreeMember& member : written_daemon_settings(document.value_or(Tree()))) {
      if (member.key != "data_dir" && !is_unshared_daemon_key(member.key)) add_shared_setting(shared, member, "daemon", findings);
    }
  }
  return shared;
}

std::string data_dir_in_job_set(const Tree& document, const DaemonConfig& daemon, const Environment& environment,
                                std::vector<Finding>& findings) {
  const fs::path directory = fs::path(document.origin.file).parent_path();
  fs::path data_dir = fs::path(kJobDataDirectory) / job_name(document);
  for (const TreeMember& member : written_daemon_settings(document)) {
    const auto refuse = [&](std::string_view why) {
      findings.push_back(error_at(member.key_origin, fmt::format("`daemon.{}` {}", member.key, why)));
    };
    if (member.key == "data_dir") {
      Tree own(Tree::Table{member}, document.origin);
      resolve_references(own, environment, findings);
      data_dir = string_at(own, "data_dir");
      if (data_dir.empty()) refuse("must be the path of a directory");
    } else if (is_unshared_daemon_key(member.key)) {
      refuse("cannot be shared with other jobs; remove it, or run this job by itself");
    } else if (directory != daemon.connectors_dir) {
      refuse(fmt::format("is read only from the job files in {}; move the setting to one of them", daemon.connectors_dir.string()));
    }
  }
  return (directory / data_dir).lexically_normal().string();
}

Result<DaemonConfig> reload_daemon_config(const DaemonConfig& daemon, const Environment& environment) {
  if (!runs_job_set(daemon)) return load_daemon_config(daemon.file, environment);
  return load_daemon_config(daemon.job_paths.front(), environment, daemon.job_paths);
}

Result<void> publish_job_set(const DaemonConfig& daemon, const fs::path& data_dir) {
  json::array paths;
  for (const fs::path& path : daemon.job_paths) paths.emplace_back(path.string());
  return files::write_atomically(data_dir / kJobSetFile, json::serialize(paths) + "\n");
}

std::vector<fs::path> published_job_set(const fs::path& data_dir) {
  boost::system::error_code ignored;
  const json::value listed = json::parse(files::read(data_dir / kJobSetFile).value_or(""), ignored);
  std::vector<fs::path> paths;
  for (const json::value& path : listed.is_array() ? listed.get_array() : json::array()) {
    if (path.is_string()) paths.emplace_back(std::string(path.get_string()));
  }
  return paths;
}

}  // namespace sluice::config
