// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "core/log/entry_log.hpp"
#include "core/node/disk/data_directory.hpp"

namespace sluice::backup {

// Options for reading the log of `group` in a data directory or a backup.
[[nodiscard]] log::LogOptions log_at(const std::string& data_dir, node::GroupDirectory group);

// Reads the verified entries of one log in order, while a daemon may be appending, rolling and trimming it.
// Holds no file open between calls. All calls block. A copy of a follower continues independently from the same entry.
class LogFollower {
 public:
  struct Bound {
    Op op{std::numeric_limits<std::uint64_t>::max()};
    TimestampUs time{std::numeric_limits<std::int64_t>::max()};
  };
  using Visitor = std::function<Result<void>(const entry::EntryView&)>;
  using OnRoll = std::function<Result<void>()>;

  // Uses the directory, group and incarnation of `source`.
  LogFollower(storage::Storage& storage, log::LogOptions source) : storage_(&storage), source_(std::move(source)) {}

  // Moves to the start of the oldest segment. Errors: base.not_found if the log does not exist or was trimmed meanwhile.
  [[nodiscard]] Result<void> start();
  // Visits the entries written since the last call, up to `bound`, and calls `on_roll` between two segments.
  // Errors: base.not_found if a segment that is needed was deleted.
  [[nodiscard]] Result<void> advance(Bound bound, const Visitor& visit, const OnRoll& on_roll = {});

  [[nodiscard]] const log::LogHead& head() const { return end_.head; }
  [[nodiscard]] const log::LogOptions& source() const { return source_; }

 private:
  [[nodiscard]] Result<std::vector<Op>> list_segments() const;
  // Returns false if it stopped at the bound.
  [[nodiscard]] Result<bool> read_segment(Bound bound, const Visitor& visit);

  storage::Storage* storage_;
  log::LogOptions source_;
  Op segment_{};  // first op of the segment being read
  log::LogPoint end_{};
};

}  // namespace sluice::backup
