// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/pipeline/retry_schedule.hpp"
#include "runtime/pipeline/source/ended_splits.hpp"
#include "runtime/pipeline/status.hpp"

namespace sluice::pipeline {

using SplitNames = std::set<std::string, std::less<>>;

// The splits of a source: which of its instances reads which, and how far each was read. All instances of a connector have one together. No
// split is ever of two. A source that reads its origin as a whole has one split, without a name. Thread-safe.
class SplitRoster {
 public:
  SplitRoster(std::uint32_t instances, Instant now) : shares_(instances), made_at_(now) {}

  // What `instance` is to read of `listed`: what it had already, and what it is dealt now. A split that nobody has goes to the instance
  // with the fewest, the first among equals, whether that one runs or not; in the order of their names, so that the same splits are always
  // dealt alike. What `instance` had and is not listed any more is nobody's: it has ended, now.
  [[nodiscard]] SplitNames deal(std::uint32_t instance, const SplitNames& listed, Instant now);

  // What the log held of all splits when the first instance asked; only the first answer counts. Until then there is no status.
  void begin(const SourceStates& states);
  [[nodiscard]] bool begun() const;
  // A split whose state has sequence 0 begins: what came of it before it was forgotten counts on for the source.
  void show(const std::string& split, const client::SourceState& state);
  // All that `instance` has open now.
  void show_readers(std::uint32_t instance, const SplitNames& open);
  [[nodiscard]] std::optional<SourceStatus> status() const;

  // Of `known`, those that nobody reads and that had ended by then, the longest ended first; at the same time: by name. What had ended
  // before the daemon started counts as if it had then.
  [[nodiscard]] std::vector<KnownSplit> ended(const std::vector<KnownSplit>& known, Instant by) const;
  // The log has forgotten it. What came of it still counts for the source. Nothing happens if it is back meanwhile.
  void forget(const std::string& split);

  // The log has refused something of this source for want of room. Whoever makes room takes it up, once.
  void report_no_room() { no_room_ = true; }
  [[nodiscard]] bool take_no_room() { return no_room_.exchange(false); }

  // Instances check and store the source's origin in turn, because concurrent writers would fence each other.
  [[nodiscard]] std::unique_lock<std::mutex> lock_origin() { return std::unique_lock(origin_mutex_); }

 private:
  [[nodiscard]] std::optional<std::uint32_t> reader_of(const std::string& split) const;
  void keep_counts(const partition::ForgottenSplits& counts);

  std::mutex origin_mutex_;
  mutable std::mutex mutex_;
  std::vector<SplitNames> shares_;
  const Instant made_at_;
  std::map<std::string, Instant, std::less<>> ended_;  // when
  std::atomic<bool> no_room_{false};
  bool begun_ = false;
  std::map<std::string, SplitStatus, std::less<>> rows_;
};

}  // namespace sluice::pipeline
