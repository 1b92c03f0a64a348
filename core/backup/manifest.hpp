// SPDX-License-Identifier: Apache-2.0
// The list of a backup's files. Checksums inside the files reveal damage; the list reveals a missing or truncated file.
#pragma once

#include <string>

#include "core/base/checksum.hpp"
#include "core/base/result.hpp"
#include "core/storage/storage.hpp"

namespace sluice::backup {

// A backup keeps its `format` and `manifest` files in this subdirectory. `format` is written last and marks the backup as complete.
inline constexpr const char* kOrigin = "origin";

// Lists the files under <backup>/groups in the manifest. Returns the line for `format` that holds the manifest's checksum. Blocks.
[[nodiscard]] Result<std::string> write_manifest(storage::Storage& storage, const std::string& backup, U128 cluster_id);
// Checks that every listed file has its size. Passes if `format` names no manifest, as in backups of release 0.1. Blocks.
[[nodiscard]] Result<void> check_manifest(storage::Storage& storage, const std::string& backup, U128 cluster_id);

}  // namespace sluice::backup
