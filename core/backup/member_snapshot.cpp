// SPDX-License-Identifier: Apache-2.0
#include "core/backup/member_snapshot.hpp"

#include <vector>

#include <fmt/format.h>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/coordinator_topic.hpp"
#include "core/backup/record_tail.hpp"
#include "core/backup/snapshot.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/start_view.hpp"

namespace sluice::backup {
namespace {

constexpr int kMemberRoundsMax = 20;

std::unexpected<Error> differs_from_cut(const LogFollower& follower, Op op) {
  return fail(Errc::kNotFound, fmt::format("{} does not hold the committed entry at op {}", follower.source().directory, op));
}

// Ids form a hash chain, so a match proves that all earlier entries are the committed ones too.
Result<void> require_committed(const LogFollower& follower, const CommittedEntry& end) {
  if (follower.head().op == end.op && (end.op == Op(0) || follower.head().id == end.id)) return {};
  return differs_from_cut(follower, end.op);
}

// A replica that truncates an uncommitted tail during the read leaves a break in the chain.
bool member_changed_files(const Error& error) {
  return storage::is_absent(error) || error.is(log::Errc::kHole);
}

}  // namespace

Result<void> MemberSnapshot::discard(node::GroupDirectory group) {
  copiers_.erase(group);
  return remove_flat_directory(*storage_, node::group_path(target_, group));
}

Result<void> MemberSnapshot::start(node::GroupDirectory group) {
  LogCopier copier(*storage_, log_at(source_, group), node::group_path(target_, group));
  SLUICE_CHECK(copier.start());
  copiers_.emplace(group, std::move(copier));
  if (group != node::kCatalogDirectory) return {};
  SLUICE_TRY(catalog_, read_catalog_checkpoint(*storage_, target_));
  return {};
}

Result<void> MemberSnapshot::reach(const LogFollower& follower, Op op, const std::function<Result<void>()>& advance) const {
  SLUICE_CHECK(advance());
  const Clock::Monotonic deadline = clock_->monotonic() + member_.wait;
  while (follower.head().op < op) {
    if (clock_->monotonic() >= deadline) {
      return fail(node::Errc::kReplicaBehind,
                  fmt::format("{} ends at op {}, but the cluster has committed op {}; check this node's disk, or back up another member",
                              follower.source().directory, follower.head().op, op));
    }
    member_.pause();
    SLUICE_CHECK(advance());
  }
  return {};
}

Result<void> MemberSnapshot::copy_catalog(const ClusterCut& cut) {
  LogCopier& copier = copiers_.at(node::kCatalogDirectory);
  const auto apply = [this](const entry::EntryView& view) { return apply_catalog_entry(catalog_, view); };
  SLUICE_CHECK(reach(copier.follower(), cut.catalog_op, [&] { return copier.advance({.op = cut.catalog_op}, apply); }));
  if (catalog_.applied() == cut.catalog_op && catalog_.hash() == cut.catalog_hash) return {};
  return differs_from_cut(copier.follower(), cut.catalog_op);
}

Result<void> MemberSnapshot::copy_unchanged(node::GroupDirectory group, const CommittedEntry& end) {
  LogCopier& copier = copiers_.at(group);
  SLUICE_CHECK(reach(copier.follower(), end.op, [&] { return copier.advance({.op = end.op}); }));
  return require_committed(copier.follower(), end);
}

Result<void> MemberSnapshot::copy_records(node::GroupDirectory group, const PartitionCut& cut) {
  LogCopier& copier = copiers_.at(group);
  LogFollower follower = copier.follower();
  const auto coordinator = catalog_.topics().find(coordinator_topic());
  const Offset decisions_end = coordinator == catalog_.topics().end()
                                   ? Offset(0)
                                   : copiers_.at({coordinator->second.groups.front(), coordinator->second.incarnation}).head().next_offset;
  RecordTail tail(cut.settled_sources, decisions_end);
  const auto append = [&](const entry::EntryView& view) -> Result<void> {
    SLUICE_TRY(std::optional<entry::EntryDraft> draft, tail.keep(view));
    return draft ? copier.append(*std::move(draft), view.header()) : Result<void>();
  };
  SLUICE_CHECK(reach(follower, cut.records.op, [&] { return follower.advance({.op = cut.records.op}, append); }));
  SLUICE_CHECK(require_committed(follower, cut.records));
  return copier.flush();
}

Result<void> MemberSnapshot::copy_round(const ClusterCut& cut) {
  for (auto it = copiers_.begin(); it != copiers_.end();) {
    const node::GroupDirectory group = (it++)->first;
    if (group != node::kCatalogDirectory && !cut.partitions.contains(group)) SLUICE_CHECK(discard(group));
  }
  std::vector<node::GroupDirectory> groups{node::kCatalogDirectory};
  for (const auto& [group, partition] : cut.partitions) groups.push_back(group);
  Result<void> outcome;
  for (const node::GroupDirectory group : groups) {
    Result<void> copied;
    if (!copiers_.contains(group)) {
      // The checkpoint that is copied now may be newer than this cut, so the backup needs another one.
      if (outcome) outcome = fail(Errc::kNotFound, "topics were created during the backup");
      copied = start(group);
      if (copied && group != node::kCatalogDirectory) copied = copiers_.at(group).advance({.op = cut.partitions.at(group).positions.op});
    } else {
      copied = group == node::kCatalogDirectory ? copy_catalog(cut) : copy_unchanged(group, cut.partitions.at(group).positions);
    }
    if (copied) continue;
    if (!member_changed_files(copied.error())) return copied;
    SLUICE_CHECK(discard(group));
    outcome = std::move(copied);
  }
  if (!outcome) return outcome;
  for (const auto& [group, partition] : cut.partitions) SLUICE_CHECK(copy_records(group, partition));
  return {};
}

Result<Summary> MemberSnapshot::copy() {
  SLUICE_TRY(const U128 cluster_id, node::read_cluster_id(*storage_, source_));
  for (int round = 1;; ++round) {
    SLUICE_TRY(const ClusterCut cut, member_.take_cut());
    if (cut.cluster_id != cluster_id) {
      return fail(Errc::kInvalidArgument, fmt::format("the daemon belongs to cluster {}, but {} belongs to cluster {}; check its address",
                                                      to_hex(cut.cluster_id), source_, to_hex(cluster_id)));
    }
    auto copied = copy_round(cut);
    if (copied) break;
    if (!member_changed_files(copied.error())) return fail(std::move(copied).error());
    if (round < kMemberRoundsMax) continue;
    return fail(Errc::kLimit, fmt::format("no consistent snapshot after {} attempts: {}; try again or back up another member", round,
                                          copied.error().message()));
  }
  Summary summary{.topics = catalog_.topics().size(), .partitions = copiers_.size() - 1, .online = true};
  for (auto& [group, copier] : copiers_) {
    SLUICE_TRY(const std::uint64_t bytes, copier.finish());
    summary.bytes += bytes;
  }
  SLUICE_CHECK(storage_->sync_directory(target_ + "/groups"));
  return summary;
}

}  // namespace sluice::backup
