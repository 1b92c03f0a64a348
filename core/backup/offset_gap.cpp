// SPDX-License-Identifier: Apache-2.0
#include "core/backup/offset_gap.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/backup/restore_fences.hpp"
#include "core/client/answer.hpp"
#include "core/node/node.hpp"

namespace sluice::backup {
namespace {

constexpr const char* kGapsPendingName = "gaps.pending";
constexpr std::chrono::minutes kOffsetGapTimeout{5};
constexpr std::uint64_t kOffsetGapFallback = 1ULL << 40;  // for a log that is ahead of the clock

// Returns what `take` makes of the state that `call` reports, which is valid only during the completion.
template <typename T>
Result<T> await_state(auto call, auto take) {
  return client::Answer<T>::wait(kOffsetGapTimeout, [&](auto done) {
    call([take, done = std::move(done)](const Result<node::PartitionView>& view) mutable {
      done(view ? Result<T>(take(*view->state)) : fail(view.error()));
    });
  });
}

Offset end_of_partition(const partition::PartitionState& state) {
  return state.next_offset();
}

Result<void> append_offset_gap(node::Node& node, GroupId group, Offset now) {
  SLUICE_TRY(const Offset end, await_state<Offset>([&](auto done) { node.inspect(group, std::move(done)); }, end_of_partition));
  const Offset next = now > end ? now : end + kOffsetGapFallback;
  SLUICE_CHECK(client::Answer<node::Proposed>::wait(
      kOffsetGapTimeout, [&](auto done) { node.append(group, {entry::EntryDraft::gap(next)}, std::move(done)); }));
  return {};
}

Result<void> fence_open_transactions(node::Node& node, GroupId group) {
  using Fences = std::vector<partition::BeginTransaction>;
  const auto fences_of = [](const partition::PartitionState& state) { return restore_fences(state.transactions()); };
  SLUICE_TRY(const Fences fences, await_state<Fences>([&](auto done) { node.inspect(group, std::move(done)); }, fences_of));
  for (const partition::BeginTransaction& fence : fences)
    SLUICE_CHECK(await_state<Offset>([&](auto done) { node.propose(group, fence, std::move(done)); }, end_of_partition));
  return {};
}

}  // namespace

Result<void> skip_used_offsets(storage::Storage& storage, const Clock& clock, const std::string& data_dir) {
  SLUICE_CHECK(storage::replace_file(storage, data_dir, kGapsPendingName, as_bytes(std::string_view("An unfinished restore.\n"))));
  SLUICE_TRY(const auto node, node::Node::open({.data_dir = data_dir, .verify_sealed = false, .storage = &storage, .clock = &clock}));
  const Offset now(static_cast<std::uint64_t>(std::max<std::int64_t>(clock.wall().value(), 0)));
  std::vector<std::string> offline;
  for (const node::PartitionRecovery& partition : node->recovery().partitions) {
    if (partition.topic.stream == metadata::kInternalStream) continue;
    if (partition.refused) {
      offline.push_back(fmt::format("{} (topic {})", partition.directory, metadata::to_string(partition.topic)));
    } else {
      SLUICE_CHECK(fence_open_transactions(*node, partition.group));
      SLUICE_CHECK(append_offset_gap(*node, partition.group, now));
    }
  }
  SLUICE_CHECK(node->close(kOffsetGapTimeout));
  if (!offline.empty()) {
    return fail(Errc::kInvalidArgument,
                fmt::format("cannot append an offset gap to {} offline partition(s): {}. Run `sluice log repair` on each, or start the "
                            "daemon without [kafka_api] and delete the topic",
                            offline.size(), fmt::join(offline, ", ")));
  }
  SLUICE_CHECK(storage.remove(data_dir + "/" + kGapsPendingName));
  return storage.sync_directory(data_dir);
}

Result<void> check_offset_gaps_complete(storage::Storage& storage, const std::string& data_dir) {
  if (!storage.open(data_dir + "/" + kGapsPendingName, storage::OpenMode::kRead)) return {};
  return fail(
      Errc::kInvalidArgument,
      "the restore or recovery of " + data_dir +
          " is incomplete, so Kafka consumers could skip new records. Finish it with `sluice restore --in-place`, without [cluster]");
}

}  // namespace sluice::backup
