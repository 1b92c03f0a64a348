// SPDX-License-Identifier: Apache-2.0
#include "active_file.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <fstream>
#include <system_error>

namespace sluice::file_sink {
namespace {

// Network file systems also refuse a lease when there is no writer.
bool has_local_leases(const std::string& path) {
  constexpr std::int64_t kZfsMagic = 0x2FC12FC1;
  constexpr std::array<std::int64_t, 7> kLocal{EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,       BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC,
                                               TMPFS_MAGIC,      OVERLAYFS_SUPER_MAGIC, kZfsMagic};
  // Opening for writing creates the file, and on overlayfs moves it to the upper layer.
  const FileHandle file = open_or_throw(path, O_WRONLY | O_CREAT);
  struct statfs info{};
  return ::fstatfs(file.get(), &info) == 0 && std::find(kLocal.begin(), kLocal.end(), info.f_type) != kLocal.end() &&
         ::access(path.c_str(), R_OK) == 0;
}

}  // namespace

ActiveFile::ActiveFile(std::string path)
    : path_(std::move(path)), has_leases_(has_local_leases(path_)), file_(open_and_lock(path_, has_leases_ ? O_RDONLY : O_WRONLY)) {}

bool ActiveFile::is_at_path() const {
  const std::optional<FileStatus> found = status_of_path(path_);
  return found && found->inode == status().inode;
}

bool ActiveFile::lacks_header(std::string_view header) const {
  if (::access(path_.c_str(), R_OK) != 0) return false;
  std::string start(header.size(), '\0');
  std::ifstream(path_, std::ios::binary).read(start.data(), static_cast<std::streamsize>(start.size()));
  return start != header;
}

bool ActiveFile::has_other_writer() const {
  // A writer that arrives while the lease is held raises a signal. The default, SIGIO, would end the process; SIGURG is ignored.
  if (!has_leases_ || ::fcntl(file_.get(), F_SETSIG, SIGURG) != 0) return false;
  if (::fcntl(file_.get(), F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  ::fcntl(file_.get(), F_SETLEASE, F_UNLCK);
  return false;
}

bool ActiveFile::append_after(std::uint64_t length, std::string_view bytes) const {
  FileHandle writer;
  try {
    // With O_APPEND, a concurrent truncation cannot leave a hole of NUL bytes.
    writer = open_or_throw(path_, O_WRONLY | O_APPEND);
  } catch (const std::system_error& e) {
    if (e.code() == std::errc::no_such_file_or_directory) return false;
    throw;
  }
  if (status_of(writer, path_).inode != status().inode) return false;
  const auto cut_back = [&] {
    if (status().size > length) truncate_to(writer, path_, length);
  };
  cut_back();
  try {
    write_at(writer, path_, bytes, length);
  } catch (const std::system_error&) {
    // A full disk is often answered by rotating, and the rotated file must not keep a torn line.
    cut_back();
    throw;
  }
  if (is_at_path()) return true;
  // A compressor may already have read the renamed file to its end.
  cut_back();
  return false;
}

}  // namespace sluice::file_sink
