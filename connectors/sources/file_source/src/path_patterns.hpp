// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/parquet/data_set.hpp"
#include "connectors/lib/readers/reader.hpp"
#include "glob.hpp"
#include "posix.hpp"

namespace sluice::file_source {

// What the patterns match now.
struct Listing {
  struct File {
    std::string path;
    FileStatus status;
  };
  struct Unmatched {
    std::string pattern;
    bool directory_exists = false;
    bool awaits_containers = false;  // it would match the log of a new container in a directory that exists
  };

  // False: the file is not in the list only because something on its way could not be looked at.
  [[nodiscard]] bool proves_absence_of(const std::string& path) const;

  std::map<FileId, File> files;                    // regular files; of several names of one file the first in order
  std::multimap<FileId, std::string> other_names;  // of those files
  std::set<std::string> directories;               // that hold, or would hold, matching files
  std::set<std::string> parents;                   // in which a wildcard matches further directories
  std::set<std::uint64_t> devices;                 // of those files and directories
  std::map<std::string, std::string> problems;     // path → why it could not be looked at
  std::vector<Unmatched> unmatched;
  std::map<std::string, parquet::LoggedTable> tables;  // by directory; their files are left out
  std::set<std::string> uploads;                       // the paths that are left out because their names are temporary
};

// The `paths` and `exclude` of the configuration. Stateless.
class PathPatterns {
 public:
  // Throws as Glob::parse does.
  PathPatterns(const std::vector<std::string>& paths, const std::vector<std::string>& exclude, readers::Options reading = {});

  [[nodiscard]] Listing list() const;
  // A container's environment is always excluded.
  [[nodiscard]] bool is_excluded(const std::string& path) const;
  [[nodiscard]] bool matches(const std::string& path) const;

 private:
  struct Found {
    bool file = false;
    bool directory = false;
    bool awaits_containers = false;
    std::map<std::string, std::vector<std::string>> table_logs{};  // the names in them
  };

  void add_file(const Glob& glob, const std::string& path, const FileStatus& status, Listing& listing, Found& found) const;
  void visit(const Glob& glob, const Glob::States& states, const std::string& path, Listing& listing, Found& found) const;

  std::vector<std::pair<std::string, std::vector<Glob>>> paths_;
  std::vector<std::string> patterns_;
  std::vector<std::string> excluded_names_;
  std::vector<Glob> excluded_paths_;
  readers::Options reading_;
};

[[nodiscard]] std::string directory_of(const std::string& path);

// What the patterns ask for in this folder alone, as patterns.
[[nodiscard]] std::vector<std::string> patterns_within(const std::string& folder, const std::vector<std::string>& patterns);

}  // namespace sluice::file_source
