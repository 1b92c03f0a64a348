// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <vector>

#include "tracked_file.hpp"

namespace sluice::file_source {

// Limits the number of open descriptors. The least recently modified files are closed first, because they are the least likely to be
// written and then deleted. A deleted file with undelivered data stays open even beyond the limit.
class OpenFiles {
 public:
  explicit OpenFiles(std::size_t limit) : limit_(limit) {}

  // Call this after `file` may have been opened. It may close any file, including that one.
  void add(const TrackedFilePtr& file, const Now& now);
  void remove_closed();
  [[nodiscard]] std::size_t size() const { return files_.size(); }

 private:
  std::size_t limit_;
  std::vector<TrackedFilePtr> files_;
};

}  // namespace sluice::file_source
