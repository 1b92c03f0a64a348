// SPDX-License-Identifier: Apache-2.0
#include "core/backup/snapshot.hpp"

#include <fmt/format.h>

#include "core/backup/catalog_reader.hpp"
#include "core/log/recovery/recovery.hpp"
#include "core/log/recovery/verify.hpp"
#include "core/node/group/start_view.hpp"

namespace sluice::backup {
namespace {

using node::GroupDirectory;
using node::kCatalogDirectory;

constexpr int kRoundsMax = 20;

// Detects a backward step of the wall clock. The order of the readings keeps a preemption from looking like one.
class ClockWatch {
 public:
  explicit ClockWatch(const Clock& clock) : clock_(&clock), wall_(clock.wall()), monotonic_(clock.monotonic()) {}
  [[nodiscard]] bool stepped_back() const {
    const auto elapsed = std::chrono::duration_cast<std::chrono::microseconds>(clock_->monotonic() - monotonic_);
    return clock_->wall().value() + kRoundingUs < wall_.value() + elapsed.count();
  }

 private:
  static constexpr std::int64_t kRoundingUs = 10;
  const Clock* clock_;
  TimestampUs wall_;
  Clock::Monotonic monotonic_;
};

}  // namespace

Result<void> remove_flat_directory(storage::Storage& storage, const std::string& path) {
  const auto names = storage.list(path);
  if (!names && storage::is_absent(names.error())) return {};
  if (!names) return fail(names.error());
  for (const std::string& name : *names) SLUICE_CHECK(storage.remove(fmt::format("{}/{}", path, name)));
  return storage.remove_directory(path);
}

Result<void> Snapshot::discard(GroupDirectory group) {
  copiers_.erase(group);
  return remove_flat_directory(*storage_, node::group_path(target_, group));
}

Result<void> Snapshot::start(GroupDirectory group) {
  if (copiers_.contains(group)) return {};
  const std::string directory = node::group_path(target_, group);
  LogCopier copier(*storage_, log_at(source_, group), directory);
  SLUICE_CHECK(copier.start());
  copiers_.emplace(group, std::move(copier));
  if (group != kCatalogDirectory) return {};
  SLUICE_TRY(catalog_, read_catalog_checkpoint(*storage_, target_));
  catalog_checkpoint_ = catalog_.applied();
  return {};
}

Result<void> Snapshot::advance(GroupDirectory group, LogCopier::Bound bound) {
  if (kind_ != SourceKind::kRunning) {
    // Copy exactly what recovery would serve.
    SLUICE_TRY(const log::Verdict verdict, log::verify(*storage_, log_at(source_, group)));
    if (verdict.refusal) return fail(*verdict.refusal);
    bound.op = verdict.head.op;
  }
  LogCopier::Visitor visit;
  if (group == kCatalogDirectory) visit = [this](const entry::EntryView& view) { return apply_catalog_entry(catalog_, view); };
  auto advanced = copiers_.at(group).advance(bound, visit);
  if (!advanced) SLUICE_CHECK(discard(group));
  return advanced;
}

Result<void> Snapshot::catch_up() {
  SLUICE_CHECK(start(kCatalogDirectory));
  SLUICE_CHECK(advance(kCatalogDirectory, {}));
  const std::set<GroupDirectory> partitions = partitions_of(catalog_);
  for (auto it = copiers_.begin(); it != copiers_.end();) {
    const GroupDirectory group = (it++)->first;
    if (group != kCatalogDirectory && !partitions.contains(group)) SLUICE_CHECK(discard(group));
  }
  Result<void> outcome;
  for (const GroupDirectory group : partitions) {
    auto copied = start(group);
    if (!copied && storage::is_absent(copied.error()) && kind_ == SourceKind::kStopped &&
        group.incarnation.value() > catalog_checkpoint_.value()) {
      // The daemon was killed while it created this partition, so the partition is empty.
      SLUICE_CHECK(log::recover(*storage_, log_at(target_, group)));
      continue;
    }
    if (copied) copied = advance(group, {});
    if (copied) continue;
    if (!storage::is_absent(copied.error())) return copied;
    outcome = std::move(copied);
  }
  return outcome;
}

// A log that is dated in the future cannot be cut by time. Its end is a valid cut for a moment across which the log did not grow.
Result<TimestampUs> Snapshot::choose_cut_time() {
  constexpr int kAttemptsMax = 500;
  std::vector<GroupDirectory> future;
  const TimestampUs began = clock_->wall();
  for (const auto& [group, copier] : copiers_) {
    if (copier.head().last_timestamp > began) future.push_back(group);
  }
  for (int attempt = 1;; ++attempt) {
    const TimestampUs time = clock_->wall();
    std::optional<GroupDirectory> growing;
    for (const GroupDirectory group : future) {
      const Op before = copiers_.at(group).head().op;
      SLUICE_CHECK(advance(group, {}));
      if (copiers_.at(group).head().op != before) growing = group;
    }
    if (!growing) return time;
    if (attempt < kAttemptsMax) continue;
    return fail(Errc::kLimit, fmt::format("{} is dated in the future and is written without a pause; pause its writers or stop the daemon "
                                          "for the backup",
                                          node::group_path(source_, *growing)));
  }
}

Result<void> Snapshot::cut() {
  const std::set<GroupDirectory> partitions = partitions_of(catalog_);
  SLUICE_TRY(const TimestampUs time, choose_cut_time());
  const LogCopier::Bound bound{.time = time};
  SLUICE_CHECK(advance(kCatalogDirectory, bound));
  if (partitions_of(catalog_) != partitions) return fail(Errc::kNotFound, "topics were created or deleted during the backup");
  for (const GroupDirectory group : partitions) SLUICE_CHECK(advance(group, bound));
  return {};
}

Result<Summary> Snapshot::copy() {
  if (kind_ != SourceKind::kRunning) SLUICE_CHECK(catch_up());
  for (int round = 1; kind_ == SourceKind::kRunning; ++round) {
    const ClockWatch watch(*clock_);
    auto copied = catch_up();
    if (copied) copied = cut();
    if (!copied && !storage::is_absent(copied.error())) return fail(std::move(copied).error());
    if (copied && !watch.stepped_back()) break;
    if (round < kRoundsMax) continue;
    return fail(Errc::kLimit, fmt::format("no consistent snapshot after {} attempts: {}; try again or stop the daemon for the backup",
                                          round, copied ? "the system clock was set back" : copied.error().message()));
  }
  Summary summary{
      .topics = catalog_.topics().size(), .partitions = partitions_of(catalog_).size(), .online = kind_ == SourceKind::kRunning};
  for (auto& [group, copier] : copiers_) {
    SLUICE_TRY(const std::uint64_t bytes, copier.finish());
    summary.bytes += bytes;
  }
  SLUICE_CHECK(storage_->sync_directory(target_ + "/groups"));
  return summary;
}

}  // namespace sluice::backup
