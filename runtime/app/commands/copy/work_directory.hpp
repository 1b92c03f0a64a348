// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "core/base/result.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {

// A copy that has started. It is stored once the destination has been checked and, for --replace, emptied.
struct CopyAttempt {
  std::string run{};    // the sink's key
  std::string slot{};   // the name of the replication slot and publication, with --follow
  std::string began{};  // RFC 3339
  std::string input{};  // see input_digest()
  bool replaces = false;
  bool appends = false;
};

// The private directory of one copy, below the user's state directory. It is locked while this object exists.
class WorkDirectory {
 public:
  // Errors: copy.running if another process holds the directory.
  [[nodiscard]] static Result<std::unique_ptr<WorkDirectory>> open(const std::string& key, const config::Environment& environment);
  WorkDirectory(std::filesystem::path path, int lock) : path_(std::move(path)), lock_(lock) {}
  ~WorkDirectory();
  WorkDirectory(const WorkDirectory&) = delete;
  WorkDirectory& operator=(const WorkDirectory&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  [[nodiscard]] Result<std::optional<CopyAttempt>> attempt() const;
  [[nodiscard]] Result<void> store(const CopyAttempt& attempt) const;
  // Deletes the attempt and then its log, so that a crash in between leaves nothing to resume.
  [[nodiscard]] Result<void> discard_attempt() const;
  // Deletes the directory, unless it has an attempt.
  void remove_if_unused() const;

 private:
  std::filesystem::path path_;
  int lock_;
};

}  // namespace sluice::app
