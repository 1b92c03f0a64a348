// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/restrictions/allow_list.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/transform/python/script_files.hpp"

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

fs::path linked_directory(const fs::path& path) {
  int links_left = kLinksMax;
  return follow_links(path, links_left).parent_path();
}

// `needed` is the directory that the message suggests.
Denial check_location(const AllowList& allowed, const fs::path& path, const fs::path& needed) {
  if (std::ranges::any_of(allowed.directories, [&](const fs::path& directory) { return is_within(directory, path); })) return std::nullopt;
  return fmt::format(
      "`{}` is outside the allowed directories or links out of them; add \"{}\" to `definitions.allowed_paths` in sluice.toml and run "
      "`sluice reload`",
      path.string(), needed.string());
}

// Expands `names` below `root` as file_source does: `**` does not follow links, and other components do.
Denial check_matches(const AllowList& allowed, const fs::path& root, const std::vector<fs::path>& names) {
  std::size_t visited = 0;
  for (std::vector<std::pair<fs::path, std::size_t>> pending{{root, 0}}; !pending.empty();) {
    const auto [path, index] = std::move(pending.back());
    pending.pop_back();
    std::error_code error;
    if (Denial denial = fs::is_symlink(path, error) ? check_location(allowed, path, linked_directory(path)) : Denial()) return denial;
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

// The files and directories from which a command loads code: the paths in its words, the modules beside a Python script, and the program's
// Python environment.
std::vector<fs::path> code_locations(const std::vector<std::string>& command) {
  std::vector<fs::path> out;
  for (const std::string& word : command) {
    if (word.starts_with('/')) out.emplace_back(word);
    for (std::size_t at = word.find_first_of("=:"); at != std::string::npos; at = word.find_first_of("=:", at + 1)) {
      const std::string value = word.substr(at + 1, word.find(':', at + 1) - at - 1);
      if (value.starts_with('/') && !value.starts_with("//")) out.emplace_back(value);
    }
  }
  for (const fs::path& path : std::vector(out)) {
    std::error_code absent;
    for (const fs::path& program : {path, fs::weakly_canonical(path, absent)}) {
      const fs::path prefix = program.parent_path().parent_path();
      if (prefix.is_absolute() && (fs::exists(prefix / "pyvenv.cfg", absent) || fs::exists(prefix / "conda-meta", absent)))
        out.push_back(prefix);
    }
    if (path.extension() == ".py") std::ranges::copy(transform::python_script_files(path), std::back_inserter(out));
  }
  return out;
}

// A link on the way to `path` counts too, because a sink can replace it.
bool overlaps(const fs::path& directory, const fs::path& path) {
  for (fs::path part = path; part.has_relative_path(); part = part.parent_path()) {
    if (is_within(directory, part)) return true;
  }
  return is_within(path, directory);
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
  return fmt::format("the variable is not allowed; add \"{}\" to `definitions.allowed_env` in sluice.toml and run `sluice reload`", name);
}

Denial check_path(const AllowList& allowed, const std::string& path) {
  if (Denial denial = check_path_syntax(path)) return denial;
  if (Denial denial = check_location(allowed, path, linked_directory(path))) return denial;
  // Connectors keep rotated files and offsets next to the file.
  return check_location(allowed, fs::path(path).parent_path(), fs::path(path).parent_path());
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
  if (Denial denial = check_location(allowed, root, root)) return denial;
  return check_matches(allowed, root, names);
}

Denial check_command(const AllowList& allowed, const std::vector<std::string>& command) {
  if (std::ranges::find(allowed.commands, command) != allowed.commands.end()) return std::nullopt;
  return fmt::format("the command {} is not allowed; add it with all its arguments to `definitions.allowed_commands` in sluice.toml",
                     command);
}

Denial check_command_entry(const AllowList& allowed, const std::vector<std::string>& command) {
  if (command.empty()) return "a command needs a program";
  if (Denial denial = check_path_syntax(command.front())) return denial;
  for (const fs::path& location : code_locations(command)) {
    for (const fs::path& directory : allowed.directories) {
      if (!overlaps(directory, location)) continue;
      return fmt::format("`{}` overlaps `{}` of `definitions.allowed_paths`, so a definition could replace the code; keep them apart",
                         location.string(), directory.string());
    }
  }
  return std::nullopt;
}

}  // namespace sluice::config
