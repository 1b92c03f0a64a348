// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/cluster_backup.hpp"

#include <fmt/format.h>

#include "core/backup/record_tail.hpp"
#include "core/backup/snapshot.hpp"

namespace sluice::sim::transactions {
namespace {

std::string source_of(std::size_t partition) {
  return fmt::format("/source-{}", partition);
}

std::string backup_of(std::size_t partition) {
  return fmt::format("/backup-{}", partition);
}

Result<void> require_committed(const log::LogHead& head, const backup::CommittedEntry& end) {
  if (head.op == end.op && (end.op == Op(0) || head.id == end.id)) return {};
  return fail(sluice::Errc::kNotFound, "the log lacks the committed entry");
}

}  // namespace

backup::CommittedEntry ClusterBackup::mark(std::size_t partition) {
  const PartitionMachine& machine = cluster_.machines.at(partition);
  cluster_.scene.pass(cluster_.scene.up_to(250));
  while (!machine.is_up() && !cluster_.scene.violation) cluster_.scene.pass(Ms(50));
  if (disk_.process().list(source_of(partition))) backup::remove_flat_directory(disk_.process(), source_of(partition)).value();
  disk_.copy_tree(machine.disk(), PartitionMachine::kDirectory, source_of(partition));
  if (!machine.is_up()) return {};
  return {machine.state()->last_op(), machine.state()->last_identity()};
}

void ClusterBackup::mark_decisions() {
  cluster_.scene.pass(cluster_.scene.up_to(250));
  decisions_ = cluster_.coordinators.log();
}

Result<void> ClusterBackup::take() {
  std::vector<backup::LogCopier> copiers;
  std::array<std::uint64_t, kPartitions> losses_before{};
  for (std::size_t partition = 0; partition < kPartitions; ++partition) {
    const backup::CommittedEntry positions = mark(partition);
    losses_before.at(partition) = cluster_.machines.at(partition).power_losses();
    backup::LogCopier& copier = copiers.emplace_back(disk_.process(), PartitionMachine::log_at(source_of(partition)), backup_of(partition));
    SLUICE_CHECK(copier.start());
    SLUICE_CHECK(copier.advance({.op = positions.op}));
    SLUICE_CHECK(require_committed(copier.head(), positions));
  }
  mark_decisions();
  std::array<backup::CommittedEntry, kPartitions> records;
  for (std::size_t partition = 0; partition < kPartitions; ++partition) {
    records.at(partition) = mark(partition);
    // A real backup would have ended with its member. Here the log may have lost entries that are copied already.
    const PartitionMachine& machine = cluster_.machines.at(partition);
    if (!machine.syncs_everything() && machine.power_losses() != losses_before.at(partition))
      return fail(sluice::Errc::kNotFound, "the power failed during the backup");
  }
  if (cluster_.scene.breaks(BrokenRule::kBackupCutsDecisionsBeforeRecords)) mark_decisions();
  for (std::size_t partition = 0; partition < kPartitions; ++partition)
    SLUICE_CHECK(copy_records(copiers.at(partition), records.at(partition)));
  return {};
}

Result<void> ClusterBackup::copy_records(backup::LogCopier& copier, const backup::CommittedEntry& end) {
  backup::RecordTail tail({}, cluster_.scene.breaks(BrokenRule::kBackupAbortsLaterCommits) ? Offset(UINT64_MAX) : decisions_.end);
  backup::LogFollower follower = copier.follower();
  SLUICE_CHECK(follower.advance({.op = end.op}, [&](const entry::EntryView& view) -> Result<void> {
    SLUICE_TRY(std::optional<entry::EntryDraft> draft, tail.keep(view));
    if (!draft) return {};
    if (draft->header().body_checksum != view.header().body_checksum) cluster_.scene.count("commits that a backup aborts");
    return copier.append(*std::move(draft), view.header());
  }));
  SLUICE_CHECK(require_committed(follower.head(), end));
  SLUICE_CHECK(copier.finish());
  return {};
}

void ClusterBackup::restore() {
  cluster_.scene.count("restores");
  ++cluster_.scene.cluster;
  cluster_.coordinators.restore(decisions_);
  for (std::size_t partition = 0; partition < kPartitions; ++partition)
    cluster_.machines.at(partition).restore(disk_, backup_of(partition));
  cluster_.history.on_restore(acknowledged_);
}

}  // namespace sluice::sim::transactions
