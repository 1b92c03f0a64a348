// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace sluice::file_source {

// Finds the files of one directory that were created, written and deleted between two scans. It follows inotify's events through renames
// and compression.
class MissedFiles {
 public:
  void on_event(std::uint32_t mask, std::uint32_t cookie, const std::string& name);
  // Their first names.
  [[nodiscard]] const std::vector<std::string>& names() const { return missed_; }

 private:
  struct NewFile {
    std::string first_name;
    bool written = false;
  };

  void add(const std::string& name);
  void remove(const std::string& name);

  std::map<std::string, NewFile> files_;     // by current name
  std::map<std::uint32_t, NewFile> moving_;  // by cookie
  std::vector<std::string> missed_;
};

}  // namespace sluice::file_source
