// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>

namespace sluice::sqlite {

// Remembers which file a path names. The caller keeps that file open, so no other file can get its inode. It never opens the file, because
// closing it again would drop SQLite's locks.
class FileIdentity {
 public:
  explicit FileIdentity(std::string path) : path_(std::move(path)), first_(current()) {}

  // Looks again if the path has had no file so far.
  void adopt() {
    if (!first_) first_ = current();
  }
  // Whether the path has named a file, and now names another one or none.
  [[nodiscard]] bool is_replaced() const { return first_ && current() != first_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  using Inode = std::pair<dev_t, ino_t>;

  [[nodiscard]] std::optional<Inode> current() const;

  std::string path_;
  std::optional<Inode> first_;
};

}  // namespace sluice::sqlite
