// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string_view>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::s3 {

// A local data file that is written while its rows arrive. It has no name until it is complete, so a crash leaves nothing behind.
class DraftFile {
 public:
  // Returns nothing if the file system or a missing /proc rules it out.
  [[nodiscard]] static std::optional<DraftFile> create(const std::filesystem::path& directory);

  // link() reports a failure.
  void append(std::string_view bytes) noexcept;
  // Syncs the file and names it. Returns false, with errno set, if only the name is missing, so that the call can be repeated.
  // Throws FatalError if bytes may be lost.
  [[nodiscard]] bool link(const std::filesystem::path& name);

 private:
  explicit DraftFile(FileDescriptor file) : file_(std::move(file)) {}

  FileDescriptor file_;
  off_t size_ = 0;
  off_t sent_ = 0;  // to the device
  int error_ = 0;
};

}  // namespace sluice::s3
