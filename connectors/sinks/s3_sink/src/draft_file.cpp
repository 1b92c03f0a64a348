// SPDX-License-Identifier: Apache-2.0
#include "draft_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

constexpr off_t kWritebackBytes = 4 << 20;

std::string path_of_descriptor(const FileDescriptor& file) {
  return fmt::format("/proc/self/fd/{}", file.get());
}

}  // namespace

std::optional<DraftFile> DraftFile::create(const std::filesystem::path& directory) {
  FileDescriptor file(::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0666));
  if (!file || ::access(path_of_descriptor(file).c_str(), F_OK) != 0) return std::nullopt;
  return DraftFile(std::move(file));
}

void DraftFile::append(std::string_view bytes) noexcept {
  while (error_ == 0 && !bytes.empty()) {
    const ssize_t written = ::write(file_.get(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) error_ = errno;
    if (written <= 0) continue;
    bytes.remove_prefix(static_cast<std::size_t>(written));
    size_ += written;
  }
  // The device writes this part while the next is encoded. The final sync reports any error.
  if (size_ - sent_ < kWritebackBytes) return;
  ::sync_file_range(file_.get(), sent_, size_ - sent_, SYNC_FILE_RANGE_WRITE);
  sent_ = size_;
}

bool DraftFile::link(const std::filesystem::path& name) {
  const auto sync = [&] {
    if (error_ == 0 && ::fsync(file_.get()) != 0) error_ = errno;
    if (error_ == 0) return;
    throw FatalError("s3.local_io", fmt::format("cannot write {}: {}", name.string(), std::generic_category().message(error_)),
                     {.hint = "check the free space of `directory`"});
  };
  sync();
  if (::unlink(name.c_str()) != 0 && errno != ENOENT) return false;
  if (::linkat(AT_FDCWD, path_of_descriptor(file_).c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) != 0) return false;
  // The link count belongs to the file, not to its directory.
  sync();
  return true;
}

}  // namespace sluice::s3
