// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/seed_replicas.hpp"

#include <future>

#include "core/node/cluster/replica_agent.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/replication/state_log.hpp"
#include "core/node/replication/transfer_files.hpp"
#include "core/node/shard.hpp"
#include "core/vsr/state_codec.hpp"

namespace sluice::node {
namespace {

Result<entry::EntryHeader> header_at(log::EntryLog& log, Op op) {
  std::optional<entry::EntryHeader> found;
  const auto read = log.replay(op, [&](const entry::EntryView& entry) -> Result<void> {
    found = entry.header();
    return fail(sluice::Errc::kCancelled, "one entry is enough");
  });
  if (found) return *found;
  return read ? fail(sluice::Errc::kNotFound, fmt::format("{} has no op {}", log.options().directory, op)) : fail(read.error());
}

Result<void> store_transfer(storage::Storage& storage, const log::EntryLog& log, const vsr::Header& last, Offset next, TimestampUs time,
                            ByteVector state, bool offered) {
  const log::LogOptions& options = log.options();
  return write_transfer_file(storage, options.directory,
                             {last,
                              {.group = options.group,
                               .incarnation = options.incarnation,
                               .op = last.op,
                               .id = last.id,
                               .next_offset = next,
                               .last_timestamp = time,
                               .body = std::move(state)}},
                             offered);
}

// For a trimmed log without records: a peer needs only the final state.
Result<void> offer_final_state(storage::Storage& storage, const log::EntryLog& log, ByteVector state) {
  if (log.first_op() == Op(1)) return {};
  const log::LogHead head = log.head();
  const vsr::Header last = log.found() ? vsr::header_of(*log.found()) : vsr::Header{head.op, View(0), head.id, {}};
  return store_transfer(storage, log, last, head.next_offset, head.last_timestamp, std::move(state), true);
}

// The state at the start of each segment is no longer known, so each checkpoint carries the final state, deferred.
Result<void> seed_partition(storage::Storage& storage, const OpenedPartition& opened) {
  log::EntryLog& log = *opened.log;
  if (log.head().op < log.first_op()) return offer_final_state(storage, log, opened.state.encode_checkpoint());
  std::vector<Op> starts{log.first_op()};
  for (const auto& segment : log.sealed_segments()) starts.push_back(segment.last_op.next());
  for (const Op start : starts) {
    if (start == Op(1) || start > log.head().op) continue;
    SLUICE_TRY(const entry::EntryHeader first, header_at(log, start));
    const partition::PartitionState state = opened.state.deferred_from(first);
    SLUICE_CHECK(store_transfer(storage, log, {state.last_op(), View(0), state.last_identity(), {}}, state.next_offset(),
                                state.last_timestamp(), state.encode_checkpoint(), start == log.first_op()));
  }
  return {};
}

Result<std::unique_ptr<log::EntryLog>> seed_group(storage::Storage& storage, storage::IoQueue& queue, const log::LogOptions& options) {
  if (options.group == kMetadataGroup) {
    SLUICE_TRY(OpenedCatalog catalog, open_catalog(storage, queue, options));
    SLUICE_CHECK(offer_final_state(storage, *catalog.log, catalog.catalog.encode_snapshot()));
    return std::move(catalog.log);
  }
  SLUICE_TRY(OpenedPartition opened, open_partition(storage, queue, options));
  SLUICE_CHECK(seed_partition(storage, opened));
  return std::move(opened.log);
}

}  // namespace

Result<void> seed_replicas(storage::Storage& storage, const DataDirectory& directory) {
  SLUICE_TRY(const auto states, StateLog::open(storage, directory.path()));
  SLUICE_TRY(const auto groups, directory.list_groups());
  std::vector<StateLog::Record> records;
  for (const GroupDirectory group : groups) {
    log::LogOptions options;
    options.directory = directory.group_path(group);
    options.group = group.group;
    options.incarnation = group.incarnation;
    options.must_exist = true;
    options.verify_sealed = false;
    options.clock = &system_clock();
    auto threads = std::make_unique<storage::IoThreads>(1);
    Shard shard(0, *threads);
    SLUICE_TRY(const auto log, seed_group(storage, shard.io(), options));
    const auto record = states->find(group);
    const View view = initial_view(std::max(record ? record->view : View(0), log->found() ? log->found()->view : View(0)), group.group);
    records.push_back({group, vsr::encode_state(group.group, group.incarnation, {view, view, log->head().op, {}, {}, {}})});
    std::promise<Result<void>> closing;
    shard.post([&] { log->close([&](Result<void> result) { closing.set_value(std::move(result)); }); });
    auto future = closing.get_future();
    shard.start();
    const Result<void> closed = future.get();
    shard.stop();
    threads.reset();  // they post to the shard
    SLUICE_CHECK(closed);
  }
  return states->append(records);
}

}  // namespace sluice::node
