// SPDX-License-Identifier: Apache-2.0
// Reads the catalog from the files of a data directory or a backup. All functions block.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/entry/entry.hpp"
#include "core/metadata/catalog.hpp"
#include "core/node/disk/data_directory.hpp"

namespace sluice::backup {

// Returns an empty catalog if there is no checkpoint.
[[nodiscard]] Result<metadata::Catalog> read_catalog_checkpoint(storage::Storage& storage, const std::string& data_dir);
// Applies an entry of the catalog's log, unless `catalog` already includes it.
[[nodiscard]] Result<void> apply_catalog_entry(metadata::Catalog& catalog, const entry::EntryView& view);
// Applies the whole log, which on a cluster member may end in uncommitted entries.
[[nodiscard]] Result<metadata::Catalog> read_catalog(storage::Storage& storage, const std::string& data_dir);

[[nodiscard]] std::set<node::GroupDirectory> partitions_of(const metadata::Catalog& catalog);
// Maps each partition's directory to "stream/topic/index".
[[nodiscard]] std::map<node::GroupDirectory, std::string> partition_names(const metadata::Catalog& catalog);

}  // namespace sluice::backup
