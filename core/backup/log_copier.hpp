// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/log/entry_log.hpp"
#include "core/log/format/frontier.hpp"

namespace sluice::backup {

// Copies the verified entries of one log into a new directory, while a daemon may be appending, rolling and trimming it.
// Holds no file open between calls. All calls block. After an error the copier must be discarded.
class LogCopier {
 public:
  struct Bound {
    Op op{std::numeric_limits<std::uint64_t>::max()};
    TimestampUs time{std::numeric_limits<std::int64_t>::max()};
  };
  using Visitor = std::function<Result<void>(const entry::EntryView&)>;

  // Uses the directory, group and incarnation of `source`.
  LogCopier(storage::Storage& storage, log::LogOptions source, std::string target)
      : storage_(&storage), source_(std::move(source)), target_(std::move(target)) {}

  // Copies the checkpoint and the oldest segment's header. Errors: base.not_found if the log does not exist or was trimmed meanwhile.
  [[nodiscard]] Result<void> start();
  // Copies the entries written since the last call, up to `bound`. Errors: base.not_found if a segment that is needed was deleted.
  [[nodiscard]] Result<void> advance(Bound bound, const Visitor& visit = {});
  // Makes the copy a cleanly closed log, verifies it and builds its indexes. Returns its size in bytes.
  [[nodiscard]] Result<std::uint64_t> finish();

  [[nodiscard]] const log::LogHead& head() const { return end_.head; }

 private:
  [[nodiscard]] Result<std::vector<Op>> list_segments() const;
  [[nodiscard]] Result<void> create_segment();
  [[nodiscard]] Result<void> write_slots(const log::Frontier& frontier) const;
  // Returns false if it stopped at the bound.
  [[nodiscard]] Result<bool> copy_segment(Bound bound, const Visitor& visit);

  storage::Storage* storage_;
  log::LogOptions source_;
  std::string target_;
  Op segment_{};         // first op of the segment being copied
  log::LogPoint end_{};  // positions are the same in the source and the copy
};

}  // namespace sluice::backup
