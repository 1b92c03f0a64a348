// SPDX-License-Identifier: Apache-2.0
#include "directory_swap.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <system_error>
#include <utility>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::s3 {
namespace {

namespace fs = std::filesystem;

void sync_entries(const fs::path& directory) {
  const FileDescriptor handle(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!handle || ::fsync(handle.get()) != 0) throw std::system_error(errno, std::generic_category(), "cannot sync " + directory.string());
}

bool copy_permissions(const fs::path& from, const fs::path& to) {
  struct stat old{};
  const auto has_acl = [&](const char* name) { return ::getxattr(from.c_str(), name, nullptr, 0) > 0; };
  return ::lstat(from.c_str(), &old) == 0 && S_ISDIR(old.st_mode) && !has_acl("system.posix_acl_access") &&
         !has_acl("system.posix_acl_default") && ::chown(to.c_str(), old.st_uid, old.st_gid) == 0 &&
         ::chmod(to.c_str(), old.st_mode & ALLPERMS) == 0;
}

bool has_only_files(const fs::path& directory, std::size_t count) {
  std::size_t found = 0;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(directory)) {
    const bool is_partition = entry.path().filename().native().find('=') != std::string::npos;
    if (entry.is_symlink() || (entry.is_directory() && !is_partition)) return false;
    if (!entry.is_directory()) ++found;
  }
  return found == count;
}

}  // namespace

bool DirectorySwap::run() const {
  const bool exists = fs::exists(fs::symlink_status(directory));
  // Unless files are to be lost, an exchange could only drop those of a concurrent writer.
  const unsigned flags = old_files > 0 ? RENAME_EXCHANGE : 0;
  if (exists && !has_only_files(directory, old_files)) return false;
  fs::remove_all(scratch);
  fs::create_directories(scratch);
  bool succeeded = std::ranges::all_of(files, [&](const auto& file) {
    fs::create_directories((scratch / file.first).parent_path());
    return ::link(file.second.c_str(), (scratch / file.first).c_str()) == 0;
  });
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(scratch)) {
    if (entry.is_directory()) sync_entries(entry.path());
  }
  sync_entries(scratch);
  succeeded = succeeded && (!exists || copy_permissions(directory, scratch)) &&
              ::renameat2(AT_FDCWD, scratch.c_str(), AT_FDCWD, directory.c_str(), flags) == 0;
  if (succeeded) sync_entries(directory.parent_path());
  fs::remove_all(scratch);
  return succeeded;
}

}  // namespace sluice::s3
