// SPDX-License-Identifier: Apache-2.0
// Backup and restore of a data directory. All functions block. See docs/guides/backup.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "core/backup/cluster_cut.hpp"
#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "core/base/result.hpp"
#include "core/base/u128.hpp"
#include "core/storage/storage.hpp"

namespace sluice::backup {

struct Summary {
  U128 cluster_id{};  // of the directory that was written
  std::uint64_t topics = 0;
  std::uint64_t partitions = 0;
  std::uint64_t bytes = 0;
  bool online = false;  // a daemon was using the source
};

// How to reach the daemon of a cluster member, which alone knows how much of each log is committed.
struct Member {
  std::function<Result<ClusterCut>()> take_cut{};
  std::chrono::milliseconds wait{};  // for a committed entry to appear in the member's files
  std::function<void()> pause{};     // runs between two looks at the files
};

// Writes a verified, durable snapshot of `data_dir` to `target`, which must be absent or empty. A daemon may be running.
// The backup has no `format` file at its top, so no daemon starts on it under the old cluster id.
// A cluster member must be running and needs `member`. Its backup has the same format as that of a standalone node.
[[nodiscard]] Result<Summary> create(storage::Storage& storage, const Clock& clock, const std::string& data_dir, const std::string& target,
                                     const Member& member = {});

// Checks that the backup at `path` is complete and that every checksum matches. Writes nothing.
[[nodiscard]] Result<Summary> verify(storage::Storage& storage, const std::string& path);

// Fills `data_dir`, which must be absent or empty, from a backup or from a plain copy of a data directory, under a new cluster id.
// The id is part of every dedup key. Its high half is kept, so that a sink can tell a restored log from an unrelated one.
[[nodiscard]] Result<Summary> restore(storage::Storage& storage, const Clock& clock, Random& random, const std::string& source,
                                      const std::string& data_dir);

// Gives a data directory that was rolled back by other means a new cluster id, as restore() does. Errors: storage.locked.
[[nodiscard]] Result<U128> restore_in_place(storage::Storage& storage, Random& random, const std::string& data_dir);

}  // namespace sluice::backup
