// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/files.hpp"

namespace sluice::app {

// Files that say where this process is found, and go with it. Any thread.
class PublishedFiles {
 public:
  Result<void> publish(const std::filesystem::path& file, std::int64_t number) {
    SLUICE_CHECK(files::write_atomically(file, fmt::format("{}\n", number)));
    note(file);
    return {};
  }
  // One that somebody else has made.
  void note(const std::filesystem::path& file) {
    const std::lock_guard lock(mutex_);
    files_.push_back(file);
  }
  void remove() {
    const std::lock_guard lock(mutex_);
    std::error_code ignored;
    for (const std::filesystem::path& file : files_) std::filesystem::remove(file, ignored);
    files_.clear();
  }

 private:
  std::mutex mutex_;
  std::vector<std::filesystem::path> files_;
};

}  // namespace sluice::app
