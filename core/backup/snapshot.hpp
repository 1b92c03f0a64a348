// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/backup/backup.hpp"
#include "core/backup/log_copier.hpp"
#include "core/metadata/catalog.hpp"
#include "core/node/disk/data_directory.hpp"

namespace sluice::backup {

enum class SourceKind : std::uint8_t { kRunning, kStopped, kBackup };

// Copies the catalog and all partitions as of one instant.
//
// Logs depend on each other: a source's position in one partition covers records in others, and a sink's commit covers dead letters.
// The dependent entry is always stamped after the others were acknowledged, so cutting every log at one timestamp preserves this.
class Snapshot {
 public:
  Snapshot(storage::Storage& storage, const Clock& clock, std::string source, SourceKind kind, std::string target)
      : storage_(&storage), clock_(&clock), source_(std::move(source)), kind_(kind), target_(std::move(target)) {}

  // Fills <target>/groups. Call once. Blocks.
  [[nodiscard]] Result<Summary> copy();

 private:
  // Both fail with base.not_found when the daemon created or deleted files meanwhile; another round then continues the copy.
  [[nodiscard]] Result<void> catch_up();
  [[nodiscard]] Result<TimestampUs> choose_cut_time();
  [[nodiscard]] Result<void> cut();
  [[nodiscard]] Result<void> start(node::GroupDirectory group);
  [[nodiscard]] Result<void> advance(node::GroupDirectory group, LogCopier::Bound bound);
  [[nodiscard]] Result<void> discard(node::GroupDirectory group);

  storage::Storage* storage_;
  const Clock* clock_;
  std::string source_;
  SourceKind kind_;
  std::string target_;
  metadata::Catalog catalog_;
  Op catalog_checkpoint_{};
  std::map<node::GroupDirectory, LogCopier> copiers_;
};

// Removes a directory that holds only files, if it exists.
[[nodiscard]] Result<void> remove_flat_directory(storage::Storage& storage, const std::string& path);

}  // namespace sluice::backup
