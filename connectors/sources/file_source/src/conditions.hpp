// SPDX-License-Identifier: Apache-2.0
// The conditions that file_source shows in `status`, `why` and `doctor`.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>

#include "path_patterns.hpp"
#include "tracked_file.hpp"

namespace sluice::file_source {

// Collects the conditions of one scan. It keeps a few of each code and counts the rest.
class Conditions {
 public:
  void add(Condition condition);
  void add_read_error(const TrackedFile& file);
  void add_unreadable(const std::string& path, const std::string& reason);
  void add_problems(const Listing& listing);
  // `follows_files`: the source still has files open, as between the two steps of a rotation.
  void add_unmatched(const Listing& listing, bool follows_files = false);
  void add_unread_containers(const Listing& listing, const DockerConfig& docker);
  void add_partial_line(const TrackedFile& file, const TailOptions& options);

  [[nodiscard]] std::vector<Condition> list() const;
  [[nodiscard]] std::size_t errors() const { return errors_; }

 private:
  struct Group {
    std::vector<Condition> kept;
    std::size_t omitted = 0;
  };

  std::map<std::pair<std::string, Severity>, Group> groups_;
  std::size_t errors_ = 0;
};

[[nodiscard]] Condition compressed_condition(const FoundFile& file, std::string_view format);
[[nodiscard]] Condition bad_gzip_condition(const std::string& path, const GzipError& error);
[[nodiscard]] Condition too_many_files_condition(const std::string& path, std::size_t limit);
[[nodiscard]] Condition sink_output_condition(const std::string& path);

}  // namespace sluice::file_source
