// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/open_group.hpp"

#include <utility>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {
namespace {

std::unexpected<Error> checkpoint_mismatch(const log::Checkpoint& checkpoint, Op op) {
  return fail(log::Errc::kDamagedCheckpoint,
              fmt::format("the checkpoint of group {} is of op {}, the state in it of op {}", checkpoint.group, checkpoint.op, op));
}

}  // namespace

Result<partition::PartitionState> replay_partition(log::EntryLog& log, const std::optional<log::Checkpoint>& checkpoint, Op end) {
  partition::PartitionState state;
  if (checkpoint) {
    SLUICE_TRY(state, partition::PartitionState::decode_checkpoint(checkpoint->body));
    if (state.last_op() != checkpoint->op || state.last_identity() != checkpoint->id)
      return checkpoint_mismatch(*checkpoint, state.last_op());
  }
  SLUICE_CHECK(log.replay(state.last_op().next(), [&](const entry::EntryView& entry) -> Result<void> {
    if (entry.header().op > end) return {};
    if (auto applied = state.apply(entry); !applied && !is_op_outcome(applied.error())) return applied;
    return {};
  }));
  return state;
}

Result<metadata::Catalog> replay_catalog(log::EntryLog& log, const std::optional<log::Checkpoint>& checkpoint, Op end) {
  metadata::Catalog catalog;
  if (checkpoint) {
    SLUICE_TRY(catalog, metadata::Catalog::decode_snapshot(checkpoint->body));
    if (catalog.applied() != checkpoint->op) return checkpoint_mismatch(*checkpoint, catalog.applied());
  }
  SLUICE_CHECK(log.replay(catalog.applied().next(), [&](const entry::EntryView& entry) -> Result<void> {
    if (entry.header().op > end) return {};
    if (entry.header().kind != entry::EntryKind::kCatalogCommand) {
      return fail(metadata::Errc::kMalformed, fmt::format("op {}: not a catalog command", entry.header().op));
    }
    SLUICE_TRY(const metadata::Command command, metadata::decode_command(entry.body()));
    if (auto applied = catalog.apply(entry.header().op, command); !applied && !is_op_outcome(applied.error())) return fail(applied.error());
    return {};
  }));
  return catalog;
}

Result<OpenedPartition> open_partition(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options) {
  SLUICE_TRY(log::OpenedLog opened, log::EntryLog::open(storage, queue, std::move(options)));
  SLUICE_TRY(partition::PartitionState state, replay_partition(*opened.log, opened.checkpoint, opened.log->head().op));
  return OpenedPartition{std::move(opened.log), std::move(state), std::move(opened.report)};
}

Result<OpenedCatalog> open_catalog(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options) {
  SLUICE_TRY(log::OpenedLog opened, log::EntryLog::open(storage, queue, std::move(options)));
  SLUICE_TRY(metadata::Catalog catalog, replay_catalog(*opened.log, opened.checkpoint, opened.log->head().op));
  return OpenedCatalog{std::move(opened.log), std::move(catalog), std::move(opened.report)};
}

}  // namespace sluice::node
