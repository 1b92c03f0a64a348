// SPDX-License-Identifier: Apache-2.0
// What the source remembers in the log: per file where it is. The format is in the connector's README.
#pragma once

#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "fingerprint.hpp"
#include "posix.hpp"

namespace sluice::file_source {

inline constexpr std::uint32_t kStateVersion = 3;

struct FilePosition {
  FileId id = {};            // inode 0: the file was overwritten, so its content can only reappear in a copy
  std::uint64_t serial = 0;  // tells identities apart that had the same inode one after the other
  Point point = {};          // everything before it is in the log
  std::uint32_t family = 0;  // LogName::family of its first name; 0 if unknown
  bool was_active = false;   // its first name had no rotation suffix

  friend bool operator==(const FilePosition&, const FilePosition&) = default;
};

// Modification times in nanoseconds, by LogName::family.
using FamilyTimes = std::map<std::uint32_t, std::int64_t>;

// The names of the containers that run or have unread lines, by the LogName::family of their logs.
using ContainerNames = std::map<std::uint32_t, std::string>;

struct SourceState {
  std::uint64_t next_serial = 1;
  std::vector<FilePosition> files;
  FamilyTimes watermarks = {};
  std::vector<std::uint64_t> csv_columns = {};  // see readers::CsvColumns
  std::string csv_plan = {};
  ContainerNames containers = {};

  friend bool operator==(const SourceState&, const SourceState&) = default;
};

struct CorruptState : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The result is shortest if the files are sorted by id.
[[nodiscard]] std::string encode_state(const SourceState& state);
// Throws CorruptState.
[[nodiscard]] SourceState decode_state(std::string_view bytes, std::uint32_t version = kStateVersion);

}  // namespace sluice::file_source
