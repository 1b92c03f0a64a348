// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/restrictions/allow_list.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace sluice::config {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kAllowedPathBytesMax = 4096;
constexpr int kLinksMax = 40;
constexpr std::size_t kGlobEntriesMax = 200'000;

// Unlike weakly_canonical, this follows dangling links, because a sink would create their targets. A loop makes `links_left` negative.
fs::path follow_links(const fs::path& path, int& links_left) {
  fs::path out = "/";
  for (const fs::path& name : path.relative_path()) {
    if (name.empty() || name == ".") continue;
    out = name == ".." ? out.parent_path() : out / name;
    std::error_code not_a_link;
    const fs::path target = fs::read_symlink(out, not_a_link);
    if (!not_a_link && --links_left >= 0) out = follow_links(out.parent_path() / target, links_left);
  }
  return out;
}

bool has_wildcard(const fs::path& name) {
  return name.native().find_first_of("*?[") != std::string::npos;
}

Denial check_path_syntax(const std::string& text) {
  if (text.size() > kAllowedPathBytesMax || text.contains('\0')) return "a path must have at most 4096 bytes and no NUL character";
  const fs::path path(text);
  if (!path.is_absolute()) return fmt::format("the path `{}` must be absolute", text);
  if (std::find(path.begin(), path.end(), "..") != path.end()) return fmt::format("the path `{}` must not contain `..`", text);
  return std::nullopt;
}

Denial check_location(const AllowList& allowed, const fs::path& path) {
  if (std::ranges::any_of(allowed.directories, [&](const fs::path& directory) { return is_within(directory, path); })) return std::nullopt;
  return fmt::format("`{}` is outside the allowed directories or links out of them; see `definitions.allowed_paths` in sluice.toml",
                     path.string());
}

// Expands `names` below `root` as file_source does: `**` does not follow links, and other components do.
Denial check_matches(const AllowList& allowed, const fs::path& root, const std::vector<fs::path>& names) {
  std::size_t visited = 0;
  for (std::vector<std::pair<fs::path, std::size_t>> pending{{root, 0}}; !pending.empty();) {
    const auto [path, index] = std::move(pending.back());
    pending.pop_back();
    std::error_code error;
    if (Denial denial = fs::is_symlink(path, error) ? check_location(allowed, path) : Denial()) return denial;
    if (index == names.size()) continue;
    if (!has_wildcard(names[index])) {
      if (fs::is_directory(path, error)) pending.emplace_back(path / names[index], index + 1);
      continue;
    }
    const bool recursive = names[index] == "**";
    if (recursive) pending.emplace_back(path, index + 1);
    for (fs::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
      if (++visited > kGlobEntriesMax) return fmt::format("the pattern visits more than {} files; narrow it", kGlobEntriesMax);
      std::error_code gone;
      if (::fnmatch(names[index].c_str(), entry->path().filename().c_str(), 0) != 0 || (recursive && entry->is_symlink(gone))) continue;
      pending.emplace_back(entry->path(), recursive ? index : index + 1);
    }
  }
  return std::nullopt;
}

}  // namespace

bool is_within(const fs::path& directory, const fs::path& path) {
  int links_left = kLinksMax;
  const fs::path outer = follow_links(directory, links_left);
  const fs::path inner = follow_links(path, links_left);
  return links_left >= 0 && std::mismatch(outer.begin(), outer.end(), inner.begin(), inner.end()).first == outer.end();
}

Denial check_variable(const AllowList& allowed, const std::string& name) {
  // The daemon's own variables can hold API keys and the cluster secret.
  const auto matches = [&](const std::string& pattern) {
    return pattern == name || (!name.starts_with("SLUICE_") && ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0);
  };
  if (std::ranges::any_of(allowed.variables, matches)) return std::nullopt;
  return "the variable is not allowed; see `definitions.allowed_env` in sluice.toml";
}

Denial check_path(const AllowList& allowed, const std::string& path) {
  if (Denial denial = check_path_syntax(path)) return denial;
  if (Denial denial = check_location(allowed, path)) return denial;
  // Connectors keep rotated files and offsets next to the file.
  return check_location(allowed, fs::path(path).parent_path());
}

Denial check_glob(const AllowList& allowed, const std::string& pattern) {
  if (pattern.find_first_of("{\\") != std::string::npos)
    return "braces and backslashes in patterns are allowed only in connector files; list the alternatives separately";
  if (!has_wildcard(pattern)) return check_path(allowed, pattern);
  if (Denial denial = check_path_syntax(pattern)) return denial;
  fs::path root;
  std::vector<fs::path> names;
  for (const fs::path& name : fs::path(pattern)) {
    if (names.empty() && !has_wildcard(name)) {
      root /= name;
    } else if (!name.empty()) {
      names.push_back(name);
    }
  }
  if (names.back() == "**") names.emplace_back("*");
  if (Denial denial = check_location(allowed, root)) return denial;
  return check_matches(allowed, root, names);
}

}  // namespace sluice::config
