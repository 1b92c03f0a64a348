// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "posix_file.hpp"

namespace sluice::file_sink {

// The locked output file, which another program may rename, delete or truncate at any time. Throws std::system_error.
//
// logrotate's copytruncate loses whatever is appended between its copy and its truncation, and holds the file open for writing during
// both. The kernel refuses a read lease while any writer has the file open. So this class opens the file for writing only briefly, and
// tests for a lease in between.
class ActiveFile {
 public:
  // Creates the file if it is missing. Throws if another process or connector has its lock.
  explicit ActiveFile(std::string path);

  [[nodiscard]] FileStatus status() const { return status_of(file_, path_); }
  [[nodiscard]] bool is_at_path() const;
  // False if the file starts with `header`, or if its permissions allow only writing.
  [[nodiscard]] bool lacks_header(std::string_view header) const;
  // Always false without leases: on a network file system, or if another user owns the file.
  [[nodiscard]] bool has_other_writer() const;
  // Drops any bytes after `length`, then appends. Returns false, with nothing appended, if the file has left its path.
  [[nodiscard]] bool append_after(std::uint64_t length, std::string_view bytes) const;
  void sync() const { sync_file(file_, path_); }

 private:
  std::string path_;
  bool has_leases_;
  FileHandle file_;
};

}  // namespace sluice::file_sink
