// SPDX-License-Identifier: Apache-2.0
// Backup and restore of a data directory. All functions block. See docs/guides/backup.md.
#pragma once

#include <cstdint>
#include <string>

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

// Writes a verified, durable snapshot of `data_dir` to `target`, which must be absent or empty. A daemon may be running.
// The backup has no `format` file at its top, so no daemon starts on it under the old cluster id.
[[nodiscard]] Result<Summary> create(storage::Storage& storage, const Clock& clock, const std::string& data_dir, const std::string& target);

// Fills `data_dir`, which must be absent or empty, from a backup or from a plain copy of a data directory, under a new cluster id.
// The id is part of every dedup key. Its high half is kept, so that a sink can tell a restored log from an unrelated one.
[[nodiscard]] Result<Summary> restore(storage::Storage& storage, const Clock& clock, Random& random, const std::string& source,
                                      const std::string& data_dir);

// Gives a data directory that was rolled back by other means a new cluster id, as restore() does. Errors: storage.locked.
[[nodiscard]] Result<U128> restore_in_place(storage::Storage& storage, Random& random, const std::string& data_dir);

}  // namespace sluice::backup
