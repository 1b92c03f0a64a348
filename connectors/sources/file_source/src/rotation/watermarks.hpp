// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "conditions.hpp"
#include "source_state.hpp"

namespace sluice::file_source {

// Tells unread generations of a log from old ones when no position leads to them, for example because the log was last seen empty.
//
// Each family has a watermark: a rotated file that was modified later and has no position is unread. Watermarks are modification times,
// so the clock of a file server need not agree with the daemon's.
class Watermarks {
 public:
  explicit Watermarks(FamilyTimes times) : times_(std::move(times)) {}

  [[nodiscard]] const FamilyTimes& times() const { return times_; }
  [[nodiscard]] bool is_newer(const FoundFile& file) const;
  // Raises or creates the family's watermark at the end of the scan.
  void propose(std::uint32_t family, std::int64_t modified_ns);
  // Keeps this scan from raising the watermark to the time of an unread file.
  void hold_below(std::uint32_t family, std::int64_t modified_ns);

  // Records that a file needs no further examination until it changes. `unread_bytes` of it cannot be read because it is compressed.
  void set_examined(const FileStatus& status, std::uint32_t family, const std::string& path, std::uint64_t unread_bytes = 0);
  // The result lasts only while every scan asks for it.
  [[nodiscard]] bool is_examined(const FoundFile& file);
  [[nodiscard]] std::set<std::uint32_t> families_with_unread_archives() const;
  // The path and unread bytes of each, by modification time and inode.
  using Archives = std::map<std::pair<std::int64_t, FileId>, std::pair<std::string, std::uint64_t>>;
  [[nodiscard]] Archives unread_archives() const;

  void end_scan(Conditions& conditions);
  // Forgets all but the newest few watermarks of the `gone` families.
  void trim(const std::set<std::uint32_t>& gone);

 private:
  struct Examined {
    FileStatus status = {};
    std::uint32_t family = 0;
    std::string path = {};
    std::uint64_t unread_bytes = 0;
    bool seen = true;
  };

  FamilyTimes times_;
  FamilyTimes proposed_;
  FamilyTimes limits_;
  std::map<FileId, Examined> examined_;
};

[[nodiscard]] Condition unread_archive_condition(const std::string& path, std::uint64_t unread_bytes);

}  // namespace sluice::file_source
