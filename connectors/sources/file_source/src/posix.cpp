// SPDX-License-Identifier: Apache-2.0
#include "posix.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <system_error>

namespace sluice::file_source {
namespace {

std::int64_t timestamp_ns(const statx_timestamp& time) {
  constexpr std::int64_t kMaxSeconds = 9'000'000'000;
  return std::clamp<std::int64_t>(time.tv_sec, -kMaxSeconds, kMaxSeconds) * 1'000'000'000 + time.tv_nsec;
}

// Sets errno on failure.
std::optional<FileStatus> status_at(int directory, const char* path, int flags) {
  struct statx info{};
  if (::statx(directory, path, flags, STATX_BASIC_STATS | STATX_BTIME, &info) != 0) return std::nullopt;
  return FileStatus{.id = {.device = makedev(info.stx_dev_major, info.stx_dev_minor), .inode = info.stx_ino},
                    .size = info.stx_size,
                    .modified_ns = timestamp_ns(info.stx_mtime),
                    .created_ns = (info.stx_mask & STATX_BTIME) != 0 ? timestamp_ns(info.stx_btime) : 0,
                    .regular = S_ISREG(info.stx_mode),
                    .directory = S_ISDIR(info.stx_mode),
                    .linked = info.stx_nlink > 0};
}

}  // namespace

void throw_errno(int error_number, const std::string& what) {
  throw std::system_error(error_number, std::generic_category(), what);
}

FileHandle open_for_reading(const std::string& path) {
  // O_NONBLOCK: a FIFO in the place of a log file must not hold the open.
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
  if (fd < 0) throw_errno(errno, "cannot open " + path);
  return FileHandle(fd);
}

FileStatus status_of(const FileHandle& file, const std::string& path) {
  const std::optional<FileStatus> status = status_at(file.get(), "", AT_EMPTY_PATH);
  if (!status) throw_errno(errno, "cannot access " + path);
  return *status;
}

std::optional<FileStatus> try_status_of_path(const std::string& path) {
  return status_at(AT_FDCWD, path.c_str(), 0);
}

bool status_of_path(const std::string& path, FileStatus& status) {
  const std::optional<FileStatus> found = try_status_of_path(path);
  if (!found && errno != ENOENT && errno != ENOTDIR) throw_errno(errno, "cannot access " + path);
  if (found) status = *found;
  return found.has_value();
}

std::string real_path(const std::string& path) {
  const std::unique_ptr<char, decltype(&std::free)> real(::realpath(path.c_str(), nullptr), &std::free);
  return real != nullptr ? real.get() : path;
}

std::uint64_t leading_hole_bytes(const FileHandle& file) {
  return static_cast<std::uint64_t>(std::max<off_t>(0, ::lseek(file.get(), 0, SEEK_DATA)));
}

bool has_writer(const FileHandle& file) {
  struct statfs system = {};
  if (::fstatfs(file.get(), &system) != 0) return false;
  // These refuse a lease for other reasons too.
  const auto type = static_cast<std::uint32_t>(system.f_type);
  if (type == NFS_SUPER_MAGIC || type == CIFS_SUPER_MAGIC || type == SMB2_SUPER_MAGIC) return false;
  // A writer that arrives while the lease is held raises a signal. The default, SIGIO, would end the process; SIGURG is ignored.
  if (::fcntl(file.get(), F_SETSIG, SIGURG) != 0) return false;
  if (::fcntl(file.get(), F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  ::fcntl(file.get(), F_SETLEASE, F_UNLCK);
  return false;
}

std::size_t descriptor_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

VolumeSpace volume_space(const FileHandle& file) {
  struct statfs volume{};
  if (::fstatfs(file.get(), &volume) != 0) return {};
  const auto block = static_cast<std::uint64_t>(volume.f_frsize);
  return {.total = volume.f_blocks * block, .available = volume.f_bavail * block};
}

std::vector<DirectoryEntry> list_directory(const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), ::closedir);
  std::vector<DirectoryEntry> entries;
  while (directory) {
    errno = 0;
    const dirent* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN) {
      is_directory = status_at(::dirfd(directory.get()), name.c_str(), AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).directory;
    }
    entries.push_back({std::move(name), entry->d_ino, is_directory});
  }
  if (errno != 0 && errno != ENOENT && errno != ENOTDIR) throw_errno(errno, "cannot list the directory " + path);
  std::sort(entries.begin(), entries.end(), [](const DirectoryEntry& a, const DirectoryEntry& b) { return a.name < b.name; });
  return entries;
}

std::vector<DirectoryEntry> try_list_directory(const std::string& path) {
  try {
    return list_directory(path);
  } catch (const std::system_error&) {
    return {};
  }
}

bool is_free_of_links(const std::string& path) {
  const std::unique_ptr<char, decltype(&std::free)> real(::realpath(path.c_str(), nullptr), &std::free);
  return real != nullptr && path == real.get();
}

bool may_have_other_names(const std::string& path) {
  struct stat info{};
  return ::stat(path.c_str(), &info) == 0 && (info.st_nlink > 1 || !is_free_of_links(path));
}

std::size_t read_at(const FileHandle& file, const std::string& path, char* out, std::size_t count, std::uint64_t offset) {
  std::size_t done = 0;
  while (done < count) {
    const ssize_t got = ::pread(file.get(), out + done, count - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) throw_errno(errno, "cannot read " + path);
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
  }
  return done;
}

}  // namespace sluice::file_source
