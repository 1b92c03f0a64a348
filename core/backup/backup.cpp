// SPDX-License-Identifier: Apache-2.0
#include "core/backup/backup.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/backup/snapshot.hpp"
#include "core/storage/errc.hpp"

namespace sluice::backup {
namespace {

// A backup keeps its `format` file in this subdirectory. It is written last and marks the backup as complete.
constexpr const char* kOrigin = "origin";
// Keeps a daemon from taking a half-written target for a new data directory. Ignored once `format` exists.
constexpr const char* kIncomplete = "incomplete";

bool has_name(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

Result<void> write_format(storage::Storage& storage, const std::string& directory, U128 cluster_id) {
  const std::string text = fmt::format("format = 1\ncluster = {}\n", to_hex(cluster_id));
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
  storage::LockPtr lock{};  // keeps a stopped daemon from starting during the copy
};

// `if_read_only` is assumed when the lock cannot be tested, as on a read-only mount.
Result<Source> open_source(storage::Storage& storage, const std::string& path, SourceKind if_read_only = SourceKind::kRunning) {
  SLUICE_TRY(const auto names, storage.list(path));
  if (has_name(names, "member"))
    return fail(Errc::kInvalidArgument, path + " belongs to a cluster member; backup and restore support a single node only");
  Source source{.path = path};
  if (!has_name(names, "format")) {
    if (!has_name(names, kOrigin)) return fail(Errc::kInvalidArgument, path + " is neither a data directory nor a complete backup");
    source.kind = SourceKind::kBackup;
    SLUICE_TRY(source.cluster_id, node::read_cluster_id(storage, path + "/" + kOrigin));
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
  SLUICE_TRY(const auto names, storage.list(target + "/groups"));
  for (const std::string& name : names) SLUICE_CHECK(remove_flat_directory(storage, fmt::format("{}/groups/{}", target, name)));
  SLUICE_CHECK(storage.remove_directory(target + "/groups"));
  return storage.remove(target + "/" + kIncomplete);
}

Result<Summary> copy_directory(storage::Storage& storage, const Clock& clock, const Source& source, const std::string& target,
                               const std::string& format_directory, U128 cluster_id) {
  SLUICE_TRY(const storage::LockPtr lock, claim_target(storage, target));
  auto summary = Snapshot(storage, clock, source.path, source.kind, target).copy();
  if (!summary) {
    if (!remove_partial_copy(storage, target)) summary.error().with("partial copy left in", target);
    return summary;
  }
  summary->cluster_id = cluster_id;
  SLUICE_CHECK(write_format(storage, format_directory, cluster_id));
  SLUICE_CHECK(storage.remove(target + "/" + kIncomplete));
  SLUICE_CHECK(storage.sync_directory(target));
  return summary;
}

}  // namespace

Result<Summary> create(storage::Storage& storage, const Clock& clock, const std::string& data_dir, const std::string& target) {
  SLUICE_TRY(const Source source, open_source(storage, data_dir));
  return copy_directory(storage, clock, source, target, target + "/" + kOrigin, source.cluster_id);
}

Result<Summary> restore(storage::Storage& storage, const Clock& clock, Random& random, const std::string& source,
                        const std::string& data_dir) {
  SLUICE_TRY(const Source opened, open_source(storage, source, SourceKind::kStopped));
  return copy_directory(storage, clock, opened, data_dir, data_dir, restored_id(opened.cluster_id, random));
}

Result<U128> restore_in_place(storage::Storage& storage, Random& random, const std::string& data_dir) {
  SLUICE_TRY(const Source source, open_source(storage, data_dir));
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
