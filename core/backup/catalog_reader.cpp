// SPDX-License-Identifier: Apache-2.0
#include "core/backup/catalog_reader.hpp"

#include <fmt/format.h>

#include "core/backup/log_follower.hpp"
#include "core/node/group/start_view.hpp"

namespace sluice::backup {

Result<metadata::Catalog> read_catalog_checkpoint(storage::Storage& storage, const std::string& data_dir) {
  const std::string path = node::group_path(data_dir, node::kCatalogDirectory) + "/" + log::kCheckpointName;
  const auto bytes = storage::read_file(storage, path, log::kCheckpointFileBytesMax);
  if (!bytes && storage::is_absent(bytes.error())) return metadata::Catalog();
  if (!bytes) return fail(bytes.error());
  auto checkpoint = log::decode_checkpoint(*bytes);
  if (!checkpoint) return fail(std::move(checkpoint).error().with("file", path));
  return metadata::Catalog::decode_snapshot(checkpoint->body);
}

Result<void> apply_catalog_entry(metadata::Catalog& catalog, const entry::EntryView& view) {
  if (view.header().op <= catalog.applied()) return {};
  SLUICE_TRY(const metadata::Command command, metadata::decode_command(view.body()));
  // The daemon rejected the same commands; they leave the catalog unchanged.
  const auto applied = catalog.apply(view.header().op, command);
  if (!applied && applied.error().kind() == ErrorKind::kCorrupt) return fail(applied.error());
  return {};
}

Result<metadata::Catalog> read_catalog(storage::Storage& storage, const std::string& data_dir) {
  LogFollower follower(storage, log_at(data_dir, node::kCatalogDirectory));
  SLUICE_CHECK(follower.start());
  SLUICE_TRY(metadata::Catalog catalog, read_catalog_checkpoint(storage, data_dir));
  SLUICE_CHECK(follower.advance({}, [&](const entry::EntryView& view) { return apply_catalog_entry(catalog, view); }));
  return catalog;
}

std::set<node::GroupDirectory> partitions_of(const metadata::Catalog& catalog) {
  std::set<node::GroupDirectory> out;
  for (const auto& [directory, name] : partition_names(catalog)) out.insert(directory);
  return out;
}

std::map<node::GroupDirectory, std::string> partition_names(const metadata::Catalog& catalog) {
  std::map<node::GroupDirectory, std::string> out;
  for (const auto& [name, topic] : catalog.topics()) {
    for (std::size_t i = 0; i < topic.groups.size(); ++i)
      out[{topic.groups[i], topic.origin_of(i).incarnation}] = fmt::format("{}/{}", to_string(name), i);
  }
  return out;
}

}  // namespace sluice::backup
