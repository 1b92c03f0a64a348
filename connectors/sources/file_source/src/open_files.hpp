// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <vector>

#include "descriptor_budget.hpp"
#include "tracked_file.hpp"

namespace sluice::file_source {

// Limits the number of open descriptors to `limit`, and to a share of the process's budget. The least recently modified files are closed
// first, because they are the least likely to be written and then deleted. A deleted file with undelivered data stays open even beyond the
// limit.
class OpenFiles {
 public:
  explicit OpenFiles(std::size_t limit) : limit_(limit) {}

  // Call this after `file` may have been opened. It may close any file, including that one.
  void add(const TrackedFilePtr& file, const Now& now);
  // Asks for descriptors for `count` files, and closes the files beyond the resulting share.
  void resize(std::size_t count, const Now& now);
  void remove_closed();
  [[nodiscard]] std::size_t size() const { return files_.size(); }

 private:
  void close_surplus(const Now& now);

  std::size_t limit_;
  DescriptorBudget::Share share_{DescriptorBudget::of_process()};
  std::vector<TrackedFilePtr> files_;
};

}  // namespace sluice::file_source
