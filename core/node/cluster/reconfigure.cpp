// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/reconfigure.hpp"

#include <algorithm>

#include "core/node/cluster/seed_replicas.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/node/errc.hpp"
#include "core/node/group/start_view.hpp"
#include "core/node/node.hpp"
#include "core/node/replication/state_log.hpp"

namespace sluice::node {
namespace {

std::unexpected<Error> refuse_directory(const std::string& data_dir, const std::string& why) {
  return fail(Errc::kMembership, fmt::format("data directory '{}' {}", data_dir, why));
}

Result<void> prepare_empty(storage::Storage& storage, const std::string& data_dir, const MemberState& state) {
  SLUICE_TRY(const DataDirectory directory, DataDirectory::open(storage, data_dir, system_random()));
  if (directory.has_member_file() || directory.is_replicated()) {
    return refuse_directory(data_dir,
                            "is already initialized. Start the node with `sluice run`, or rebuild it with `sluice cluster replace`");
  }
  if (!directory.is_new()) return refuse_directory(data_dir, "holds the data of a standalone node. Use `sluice cluster grow` to keep it");
  return write_member_file(storage, data_dir, state);
}

// Starts and stops a standalone node, so that recovery is finished and every log is closed cleanly.
Result<void> settle_standalone(storage::Storage& storage, const std::string& data_dir, const std::string& runtime_dir) {
  SLUICE_TRY(const auto node, Node::open({.data_dir = data_dir, .runtime_dir = runtime_dir, .storage = &storage}));
  for (const PartitionRecovery& partition : node->recovery().partitions) {
    if (partition.refused) return fail(Error(*partition.refused).with("directory", partition.directory));
  }
  return node->close(std::chrono::minutes(5));
}

Result<Growth> convert_standalone(storage::Storage& storage, const std::string& data_dir, const std::string& runtime_dir,
                                  const MemberSeat& seat) {
  if (const auto id = read_cluster_id(storage, data_dir); !id && storage::is_absent(id.error())) {
    return refuse_directory(data_dir, "holds no data. Copy the grown directory here first");
  }
  SLUICE_CHECK(settle_standalone(storage, data_dir, runtime_dir));
  SLUICE_TRY(DataDirectory directory, DataDirectory::open(storage, data_dir, system_random()));
  SLUICE_CHECK(seed_replicas(storage, directory));
  SLUICE_CHECK(
      write_member_file(storage, data_dir, {.seat = seat, .cluster_id = directory.cluster_id(), .origin = system_random().next() | 1U}));
  SLUICE_CHECK(directory.reformat(directory.cluster_id(), true));
  return Growth::kConverted;
}

Result<LogViews> log_views_of(storage::Storage& storage, const DataDirectory& directory) {
  if (directory.is_new() || !directory.has_member_file()) return refuse_directory(directory.path(), "holds no data of a cluster member");
  SLUICE_TRY(const auto states, StateLog::open(storage, directory.path()));
  SLUICE_TRY(const auto groups, directory.list_groups());
  LogViews out;
  for (const GroupDirectory group : groups) {
    const auto record = states->find(group);
    const bool incomplete = record && (record->doubtful_to == vsr::kEverything || record->installing);
    out[directory.group_path(group)] = incomplete ? std::nullopt : std::optional(record ? record->log_view : View(0));
  }
  return out;
}

}  // namespace

Result<void> init_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat) {
  // The id is part of every deduplication key, so it is random and not derived from the name. The first member chooses it.
  // It also chooses the feature level, which the others store when they enroll.
  if (seat.self != 0) return prepare_empty(storage, data_dir, {.seat = seat});
  return prepare_empty(storage, data_dir,
                       {.seat = seat, .cluster_id = system_random().next_u128(), .required_level = metadata::kNewestFeatureLevel});
}

Result<void> join_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat) {
  return prepare_empty(storage, data_dir, {.seat = seat, .member_since = vsr::kEverything});
}

Result<std::string> replace_member(storage::Storage& storage, const std::string& data_dir, const MemberSeat& seat) {
  std::string kept = fmt::format("{}/{}/{}", data_dir, kReplacedName, system_clock().wall().value());
  {
    SLUICE_CHECK(storage.make_directories(data_dir));
    SLUICE_TRY(const storage::LockPtr lock, storage.lock(data_dir + "/LOCK"));
    SLUICE_TRY(std::vector<std::string> names, storage.list(data_dir));
    std::erase_if(names, [](const std::string& name) { return name == "LOCK" || name == "lost+found" || name == kReplacedName; });
    if (!names.empty() && std::ranges::count(names, "groups") == 0) return refuse_directory(data_dir, "holds files that are not Sluice's");
    // Without `member`, an interrupted replacement cannot start. With `groups`, it can be repeated.
    std::ranges::sort(names, {}, [](const std::string& name) { return std::pair(name != kMemberFileName, name == "groups"); });
    SLUICE_CHECK(storage.make_directories(kept));
    for (const std::string& name : names) {
      SLUICE_CHECK(storage.rename(fmt::format("{}/{}", data_dir, name), fmt::format("{}/{}", kept, name)));
      SLUICE_CHECK(storage.sync_directory(kept));
      SLUICE_CHECK(storage.sync_directory(data_dir));
    }
  }
  SLUICE_CHECK(join_member(storage, data_dir, seat));
  return kept;
}

Result<Growth> grow_member(storage::Storage& storage, const std::string& data_dir, const std::string& runtime_dir, const MemberSeat& seat) {
  SLUICE_TRY(std::optional<MemberState> state, read_member_file(storage, data_dir));
  if (!state) return convert_standalone(storage, data_dir, runtime_dir, seat);
  SLUICE_TRY(const DataDirectory directory, DataDirectory::open(storage, data_dir, system_random()));
  SLUICE_TRY(LogViews views, log_views_of(storage, directory));
  const MemberSeat before = std::exchange(state->seat, seat);
  const bool unused_copy = state->life.generation() == vsr::Generation(0);
  if (!unused_copy) {
    const bool extends = before.cluster == seat.cluster && before.self == seat.self && before.members.size() < seat.members.size() &&
                         std::equal(before.members.begin(), before.members.end(), seat.members.begin());
    if (!extends) {
      return refuse_directory(data_dir,
                              fmt::format("has already run as {}. To grow, add the new members at the end of cluster.members. A copy "
                                          "for another node must be made before the first start",
                                          to_string(before)));
    }
    if (std::ranges::any_of(views, [](const auto& log) { return !log.second; }))
      return refuse_directory(data_dir, "is still being rebuilt. Run the old cluster until it is healthy, then grow it");
    state->origin |= 1U;
  }
  SLUICE_CHECK(write_member_file(storage, data_dir, *state));
  return unused_copy ? Growth::kAssigned : Growth::kExtended;
}

Result<LogViews> read_log_views(storage::Storage& storage, const std::string& data_dir) {
  SLUICE_TRY(const DataDirectory directory, DataDirectory::open(storage, data_dir, system_random()));
  return log_views_of(storage, directory);
}

Result<void> leave_cluster(storage::Storage& storage, const std::string& data_dir) {
  SLUICE_TRY(DataDirectory directory, DataDirectory::open(storage, data_dir, system_random()));
  SLUICE_TRY(LogViews views, log_views_of(storage, directory));
  if (!views[directory.group_path(kCatalogDirectory)]) {
    return refuse_directory(data_dir, "has no complete catalog. Recover another node, or restore a backup");
  }
  SLUICE_CHECK(directory.reformat({system_random().next(), directory.cluster_id().high}, false));
  SLUICE_CHECK(storage.remove(fmt::format("{}/{}", data_dir, kMemberFileName)));
  return storage.sync_directory(data_dir);
}

}  // namespace sluice::node
