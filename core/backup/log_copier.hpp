// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "core/backup/log_follower.hpp"
#include "core/log/format/frontier.hpp"

namespace sluice::backup {

// Copies the verified entries of one log into a new directory, while a daemon may be appending, rolling and trimming it.
// Holds no file open between calls. All calls block. After an error the copier must be discarded.
class LogCopier {
 public:
  using Bound = LogFollower::Bound;
  using Visitor = LogFollower::Visitor;

  // Uses the directory, group and incarnation of `source`.
  LogCopier(storage::Storage& storage, log::LogOptions source, std::string target)
      : storage_(&storage), follower_(storage, std::move(source)), target_(std::move(target)) {}

  // Copies the state files and the oldest segment's header. Errors: base.not_found if the log does not exist or was trimmed meanwhile.
  [[nodiscard]] Result<void> start();
  // Copies the entries written since the last call, up to `bound`, and first removes those of append().
  // Errors: base.not_found if a segment that is needed was deleted.
  [[nodiscard]] Result<void> advance(Bound bound, const Visitor& visit = {});
  // Adds `draft` to the copy, with the view, time and durability of `original`, an entry of the source beyond head().
  [[nodiscard]] Result<void> append(entry::EntryDraft draft, const entry::EntryHeader& original);
  // Writes the entries that append() has buffered.
  [[nodiscard]] Result<void> flush();
  // Makes the copy a cleanly closed log, verifies it and builds its indexes. Returns its size in bytes.
  [[nodiscard]] Result<std::uint64_t> finish();

  // The last entry that was copied unchanged.
  [[nodiscard]] const log::LogHead& head() const { return follower_.head(); }
  [[nodiscard]] const LogFollower& follower() const { return follower_; }

 private:
  // Copies every file of a group other than its segments. Indexes and a replica's transfer checkpoints are rebuilt instead.
  [[nodiscard]] Result<void> copy_state_files();
  [[nodiscard]] Result<storage::FilePtr> open_segment(storage::OpenMode mode) const;
  [[nodiscard]] Result<void> create_segment();
  [[nodiscard]] Result<void> write_slots(const log::Frontier& frontier);
  [[nodiscard]] Result<void> write(const entry::EntryView& view);
  [[nodiscard]] Result<void> write_buffer();

  storage::Storage* storage_;
  LogFollower follower_;
  std::string target_;
  Op segment_{};              // first op of the segment being written
  log::LogPoint end_{};       // includes the buffer
  log::LogPoint copied_{};    // end_ without the entries of append()
  ByteVector buffer_{};       // the last bytes before end_
  storage::FilePtr dirty_{};  // the segment, from a write until the sync
};

}  // namespace sluice::backup
