// SPDX-License-Identifier: Apache-2.0
// The syntax of a job file. docs/reference/job-file.md specifies it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// A job that runs by itself keeps its data in the subdirectory of this one that has the job's name.
inline constexpr std::string_view kJobDataDirectory = "sluice-data";

struct JobFile {
  struct End {
    std::string name{};  // "source", "sink", or the NAME of [sources.NAME] or [sinks.NAME]
    Tree table{};
    bool is_source = false;
  };
  std::string name{};
  bool is_named = false;  // by `name`, and not only by the file
  std::int64_t edition = 0;
  bool names_edition = false;
  std::vector<End> ends{};  // at least one source, then at least one sink
  Tree::Array transforms{};
  bool refuses_parser = false;  // the file has `transforms = []`
  Tree topic{};
  Origin origin{};

  [[nodiscard]] std::string key_of(const End& end) const { return name + "_" + end.name; }
};

// The table of an end in a job file, such as "sinks.archive". `role` is "source" or "sink".
[[nodiscard]] std::string table_of_end(const std::string& name, const std::string& role);

// Tells a job file from a connector file and from sluice.toml.
[[nodiscard]] bool is_job_file(const Tree& document);
// `name`, or else the file's stem as a connector key. Empty if that is not a valid name.
[[nodiscard]] std::string job_name(const Tree& document);
// Returns nothing after adding an error.
[[nodiscard]] std::optional<JobFile> read_job_file(const Tree& document, std::vector<Finding>& findings);
// The sluice.toml of a job that runs by itself: its [daemon] table with a data directory.
[[nodiscard]] Tree daemon_of_job(const Tree& document, std::vector<Finding>& findings);
// The `connectors_dir` of such a daemon is the job file.
[[nodiscard]] inline bool runs_one_job_file(const DaemonConfig& daemon) {
  return daemon.connectors_dir == daemon.file;
}

}  // namespace sluice::config
