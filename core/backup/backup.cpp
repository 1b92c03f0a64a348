// SPDX-License-Identifier: Apache-2.0
#include "core/backup/backup.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/manifest.hpp"
#include "core/backup/member_snapshot.hpp"
#include "core/backup/snapshot.hpp"
#include "core/log/recovery/verify.hpp"
#include "core/node/group/start_view.hpp"
#include "core/storage/errc.hpp"

namespace sluice::backup {
namespace {

// Keeps a daemon from taking a half-written target for a new data directory. Ignored once `format` exists.
constexpr const char* kIncomplete = "incomplete";

bool has_name(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

Result<void> write_format(storage::Storage& storage, const std::string& directory, U128 cluster_id, std::string_view more = {}) {
  const std::string text = fmt::format("format = 1\ncluster = {}\n{}", to_hex(cluster_id), more);
  SLUICE_CHECK(storage.make_directories(directory));
  return storage::replace_file(storage, directory, "format", as_bytes(text));
}

U128 restored_id(U128 before, Random& random) {
  U128 after = before;
  while (after == before) after.low = random.next_u128().low;
  return after;
}

struct Source {
  std::string path{};
  SourceKind kind = SourceKind::kStopped;
  U128 cluster_id{};
  bool is_member = false;
  storage::LockPtr lock{};  // keeps a stopped daemon from starting during the copy
};

// `if_read_only` is assumed when the lock cannot be tested, as on a read-only mount.
Result<Source> open_source(storage::Storage& storage, const std::string& path, SourceKind if_read_only = SourceKind::kRunning) {
  SLUICE_TRY(const auto names, storage.list(path));
  Source source{.path = path, .is_member = has_name(names, node::kMemberFileName)};
  if (source.is_member && !has_name(names, "format"))
    return fail(Errc::kInvalidArgument, path + " belongs to a cluster member that has not joined its cluster yet");
  if (!has_name(names, "format")) {
    if (!has_name(names, kOrigin)) return fail(Errc::kInvalidArgument, path + " is neither a data directory nor a complete backup");
    source.kind = SourceKind::kBackup;
    SLUICE_TRY(source.cluster_id, node::read_cluster_id(storage, path + "/" + kOrigin));
    SLUICE_CHECK(check_manifest(storage, path, source.cluster_id));
    return source;
  }
  if (auto lock = storage.lock(path + "/LOCK")) {
    source.lock = *std::move(lock);
  } else {
    source.kind = lock.error().is(storage::Errc::kLocked) ? SourceKind::kRunning : if_read_only;
  }
  SLUICE_TRY(source.cluster_id, node::read_cluster_id(storage, path));
  return source;
}

Result<Source> open_for_restore(storage::Storage& storage, const std::string& path, SourceKind if_read_only) {
  SLUICE_TRY(Source source, open_source(storage, path, if_read_only));
  if (!source.is_member) return source;
  return fail(Errc::kInvalidArgument, path +
                                          " is the data directory of a cluster member, not a backup. Rebuild one member with "
                                          "`sluice cluster replace`, or a whole cluster with `sluice cluster recover`");
}

Result<void> require_empty(const std::vector<std::string>& names, const std::string& path) {
  if (std::ranges::all_of(names, [](const std::string& name) { return name == "LOCK" || name == "lost+found"; })) return {};
  return fail(Errc::kInvalidArgument, path + " is not empty; move it aside or choose another directory");
}

Result<storage::LockPtr> claim_target(storage::Storage& storage, const std::string& path) {
  SLUICE_CHECK(storage.make_directories(path));
  SLUICE_TRY(auto names, storage.list(path));
  // Create no lock file in an unrelated directory, but report a running daemon as such.
  if (!has_name(names, "LOCK")) SLUICE_CHECK(require_empty(names, path));
  SLUICE_TRY(storage::LockPtr lock, storage.lock(path + "/LOCK"));
  SLUICE_TRY(names, storage.list(path));
  SLUICE_CHECK(require_empty(names, path));
  SLUICE_CHECK(storage::replace_file(storage, path, kIncomplete, as_bytes(std::string_view("An unfinished backup or restore.\n"))));
  SLUICE_CHECK(storage.make_directories(path + "/groups"));
  return lock;
}

Result<void> remove_partial_copy(storage::Storage& storage, const std::string& target) {
  SLUICE_CHECK(remove_flat_directory(storage, target + "/" + kOrigin));
  SLUICE_TRY(const auto names, storage.list(target + "/groups"));
  for (const std::string& name : names) SLUICE_CHECK(remove_flat_directory(storage, fmt::format("{}/groups/{}", target, name)));
  SLUICE_CHECK(storage.remove_directory(target + "/groups"));
  return storage.remove(target + "/" + kIncomplete);
}

enum class TargetKind : std::uint8_t { kBackup, kDataDirectory };

Result<void> seal_backup(storage::Storage& storage, const std::string& target, U128 cluster_id) {
  SLUICE_TRY(const std::string manifest, write_manifest(storage, target, cluster_id));
  return write_format(storage, target + "/" + kOrigin, cluster_id, manifest);
}

Result<Summary> fill_target(storage::Storage& storage, const std::string& target, TargetKind kind, U128 cluster_id,
                            const std::function<Result<Summary>()>& copy_groups) {
  SLUICE_TRY(const storage::LockPtr lock, claim_target(storage, target));
  auto summary = copy_groups();
  if (summary && kind == TargetKind::kBackup) {
    if (auto sealed = seal_backup(storage, target, cluster_id); !sealed) summary = fail(std::move(sealed).error());
  }
  if (!summary) {
    if (!remove_partial_copy(storage, target)) summary.error().with("partial copy left in", target);
    return summary;
  }
  summary->cluster_id = cluster_id;
  if (kind == TargetKind::kDataDirectory) SLUICE_CHECK(write_format(storage, target, cluster_id));
  SLUICE_CHECK(storage.remove(target + "/" + kIncomplete));
  SLUICE_CHECK(storage.sync_directory(target));
  return summary;
}

}  // namespace

Result<Summary> create(storage::Storage& storage, const Clock& clock, const std::string& data_dir, const std::string& target,
                       const Member& member) {
  SLUICE_TRY(const Source source, open_source(storage, data_dir));
  if (source.is_member && (source.kind != SourceKind::kRunning || !member.take_cut)) {
    return fail(Errc::kInvalidArgument, data_dir +
                                            " belongs to a cluster member that is not running, so its logs may be stale or end in "
                                            "uncommitted entries. Start the node, or back up another member");
  }
  return fill_target(storage, target, TargetKind::kBackup, source.cluster_id, [&] {
    if (source.is_member) return MemberSnapshot(storage, clock, data_dir, target, member).copy();
    return Snapshot(storage, clock, data_dir, source.kind, target).copy();
  });
}

Result<Summary> verify(storage::Storage& storage, const std::string& path) {
  SLUICE_TRY(const auto names, storage.list(path));
  if (has_name(names, "format"))
    return fail(Errc::kInvalidArgument, path + " is a data directory, not a backup; check it with `sluice log verify`");
  SLUICE_TRY(const Source source, open_source(storage, path));
  SLUICE_TRY(const metadata::Catalog catalog, read_catalog(storage, path));
  std::set<node::GroupDirectory> groups = partitions_of(catalog);
  Summary summary{.cluster_id = source.cluster_id, .topics = catalog.topics().size(), .partitions = groups.size()};
  groups.insert(node::kCatalogDirectory);
  for (const node::GroupDirectory group : groups) {
    log::LogOptions options = log_at(path, group);
    options.must_exist = true;
    options.verify_sealed = true;
    SLUICE_TRY(const log::Verdict log, log::verify(storage, options));
    if (log.is_refused()) return fail(Error(log.refusal ? *log.refusal : *log.standing).with("directory", options.directory));
    summary.bytes += log.bytes_verified;
  }
  return summary;
}

Result<Summary> restore(storage::Storage& storage, const Clock& clock, Random& random, const std::string& source,
                        const std::string& data_dir) {
  SLUICE_TRY(const Source opened, open_for_restore(storage, source, SourceKind::kStopped));
  return fill_target(storage, data_dir, TargetKind::kDataDirectory, restored_id(opened.cluster_id, random),
                     [&] { return Snapshot(storage, clock, source, opened.kind, data_dir).copy(); });
}

Result<U128> restore_in_place(storage::Storage& storage, Random& random, const std::string& data_dir) {
  SLUICE_TRY(const Source source, open_for_restore(storage, data_dir, SourceKind::kRunning));
  storage::LockPtr lock;
  if (source.kind != SourceKind::kStopped) {
    SLUICE_TRY(lock, storage.lock(data_dir + "/LOCK"));
  }
  const U128 cluster_id = restored_id(source.cluster_id, random);
  SLUICE_CHECK(write_format(storage, data_dir, cluster_id));
  SLUICE_CHECK(remove_flat_directory(storage, data_dir + "/" + kOrigin));
  return cluster_id;
}

}  // namespace sluice::backup
