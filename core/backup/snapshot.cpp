// SPDX-License-Identifier: Apache-2.0
#include "core/backup/snapshot.hpp"

#include <fmt/format.h>

#include "core/log/recovery/recovery.hpp"
#include "core/log/recovery/verify.hpp"
#include "core/node/group/start_view.hpp"

namespace sluice::backup {
namespace {

using node::GroupDirectory;
using node::kCatalogDirectory;

constexpr int kRoundsMax = 20;

log::LogOptions log_at(const std::string& data_dir, GroupDirectory group) {
  log::LogOptions out;
  out.directory = node::group_path(data_dir, group);
  out.group = group.group;
  out.incarnation = group.incarnation;
  out.verify_sealed = false;  // the copier verifies every entry
  return out;
}

std::set<GroupDirectory> partitions_of(const metadata::Catalog& catalog) {
  std::set<GroupDirectory> out;
  for (const auto& [name, topic] : catalog.topics()) {
    for (std::size_t i = 0; i < topic.groups.size(); ++i) out.insert({topic.groups[i], topic.origin_of(i).incarnation});
  }
  return out;
}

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
  catalog_ = {};
  const auto bytes = storage::read_file(*storage_, directory + "/" + log::kCheckpointName, log::kCheckpointFileBytesMax);
  if (!bytes && storage::is_absent(bytes.error())) return {};
  if (!bytes) return fail(bytes.error());
  SLUICE_TRY(const log::Checkpoint checkpoint, log::decode_checkpoint(*bytes));
  SLUICE_TRY(catalog_, metadata::Catalog::decode_snapshot(checkpoint.body));
  catalog_checkpoint_ = checkpoint.op;
  return {};
}

Result<void> Snapshot::apply_to_catalog(const entry::EntryView& view) {
  if (view.header().op <= catalog_.applied()) return {};
  SLUICE_TRY(const metadata::Command command, metadata::decode_command(view.body()));
  // The daemon rejected the same commands; they leave the catalog unchanged.
  const auto applied = catalog_.apply(view.header().op, command);
  if (!applied && applied.error().kind() == ErrorKind::kCorrupt) return fail(applied.error());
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
  if (group == kCatalogDirectory) visit = [this](const entry::EntryView& view) { return apply_to_catalog(view); };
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

Result<void> Snapshot::cut() {
  const LogCopier::Bound bound{.time = clock_->wall()};
  for (const auto& [group, copier] : copiers_) {
    if (copier.head().last_timestamp <= bound.time) continue;
    return fail(Errc::kInvalidArgument,
                fmt::format("the system clock is behind the newest entry of {}; correct the clock or stop the daemon for the backup",
                            node::group_path(source_, group)));
  }
  const std::set<GroupDirectory> partitions = partitions_of(catalog_);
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
