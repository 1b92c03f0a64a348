// SPDX-License-Identifier: Apache-2.0
// The few system calls of this connector, with owned descriptors. A failed call throws std::system_error whose text names the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <sluice/os/file_descriptor.hpp>

namespace sluice::file_source {

using FileHandle = FileDescriptor;

// What stays with a file through a rename.
struct FileId {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;

  friend bool operator==(const FileId&, const FileId&) = default;
  friend auto operator<=>(const FileId&, const FileId&) = default;
};

struct FileStatus {
  FileId id;
  std::uint64_t size = 0;
  std::int64_t modified_ns = 0;
  std::int64_t created_ns = 0;  // 0 if the file system does not record it
  bool regular = false;
  bool directory = false;
  bool linked = false;  // false once it is deleted

  friend bool operator==(const FileStatus&, const FileStatus&) = default;
};

[[nodiscard]] FileHandle open_for_reading(const std::string& path);
[[nodiscard]] FileStatus status_of(const FileHandle& file, const std::string& path);
// False: there is no such file (any more). Follows symbolic links.
[[nodiscard]] bool status_of_path(const std::string& path, FileStatus& status);
// Whether no symbolic link is on the way to it.
[[nodiscard]] bool is_free_of_links(const std::string& path);
// Whether the file can also be reached under other names than this one.
[[nodiscard]] bool may_have_other_names(const std::string& path);
// Reads up to `count` bytes at `offset` into `out`, which must have room; fewer only at the end of the file.
[[nodiscard]] std::size_t read_at(const FileHandle& file, const std::string& path, char* out, std::size_t count, std::uint64_t offset);

// Nothing on any error.
[[nodiscard]] std::optional<FileStatus> try_status_of_path(const std::string& path);
// Resolves symbolic links. Returns `path` if that fails.
[[nodiscard]] std::string real_path(const std::string& path);
// The length of the sparse region at the start of the file, or 0 if it is unknown.
[[nodiscard]] std::uint64_t leading_hole_bytes(const FileHandle& file);
// Whether some process has the file open for writing. False if that is unknown, as for another user's file or on a network file system.
[[nodiscard]] bool has_writer(const FileHandle& file);
// The process's limit of open files.
[[nodiscard]] std::size_t descriptor_limit();

struct VolumeSpace {
  std::uint64_t total = 0;
  std::uint64_t available = 0;
};

// In bytes. Both are 0 if they are unknown.
[[nodiscard]] VolumeSpace volume_space(const FileHandle& file);

struct DirectoryEntry {
  std::string name;
  std::uint64_t inode = 0;
  bool is_directory = false;  // false for a symbolic link to one
};

// Sorted by name. Empty if the directory does not exist.
[[nodiscard]] std::vector<DirectoryEntry> list_directory(const std::string& path);
// Empty on any error.
[[nodiscard]] std::vector<DirectoryEntry> try_list_directory(const std::string& path);

[[noreturn]] void throw_errno(int error_number, const std::string& what);

}  // namespace sluice::file_source
