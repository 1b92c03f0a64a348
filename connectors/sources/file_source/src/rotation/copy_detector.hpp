// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tracked_file.hpp"

namespace sluice::file_source {

// Recognises the copies that rotation makes of tracked files (copytruncate, copy, renamecopy, compress).
//
// A copy is ignored while its original is tracked. Afterwards it continues from the original's position (PositionHistory::take_original),
// unless the original was read beyond the end of the copy (was_delivered).
class CopyDetector {
 public:
  // True if `original` could have been copied to `file`, judging by names and times.
  [[nodiscard]] static bool is_plausible(const FoundFile& file, TrackedFile& original);

  void add_copy(const FileStatus& copy, TrackedFilePtr original) { copies_[copy.id] = {copy, std::move(original), scan_}; }
  // True if the file is an unchanged copy whose original is still tracked.
  [[nodiscard]] bool is_ignored(const FileStatus& file);
  void add_truncated(const TrackedFile& original);
  // True if all `size` bytes of the open file were delivered from its original.
  [[nodiscard]] bool was_delivered(FoundFile& file, std::uint64_t size);
  void end_scan();

 private:
  struct Copy {
    FileStatus status;
    TrackedFilePtr original;
    std::uint64_t scan = 0;
  };
  struct Truncated {
    std::string head;
    std::uint64_t offset = 0;
    std::uint64_t scan = 0;
  };

  std::map<FileId, Copy> copies_;
  std::map<std::uint32_t, Truncated> truncated_;  // by family
  std::uint64_t scan_ = 0;
};

}  // namespace sluice::file_source
