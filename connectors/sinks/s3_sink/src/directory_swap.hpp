// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <filesystem>
#include <map>
#include <string>

namespace sluice::s3 {

// Gives a local directory a new set of files with one rename.
struct DirectorySwap {
  std::filesystem::path directory;
  std::filesystem::path scratch;                         // on the same file system
  std::size_t old_files = 0;                             // how many files the directory is to lose
  std::map<std::string, std::filesystem::path> files{};  // by their names in the directory; they are linked, and stay

  // Returns false, with the directory unchanged, if it has further files, if a new directory cannot get its owner and permissions, or if
  // the file system cannot link or exchange.
  [[nodiscard]] bool run() const;
};

}  // namespace sluice::s3
