// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/segment_roller.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "core/base/mutation.hpp"
#include "core/log/format/chain.hpp"

namespace sluice::log {
namespace {

// A segment that has a successor is durable and ends with its last entry.
Persisted complete_segment(storage::File& log, storage::File& index, std::optional<std::uint64_t> zeros_at) {
  Persisted outcome = zeros_at ? outcome_of_write(log.truncate(*zeros_at)) : Persisted();
  if (outcome) outcome = outcome_of_sync(log.sync());
  return outcome ? outcome_of_sync(index.sync()) : outcome;
}

}  // namespace

// The input and output of a roll's job.
struct SegmentRoller::Roll {
  SegmentPage page;
  FrontierWriter::Slot slot;
  storage::OpenMode mode{};
  bool completed_previous = false;
  storage::FilePtr log;
  storage::FilePtr index;

  Persisted create_files(storage::Storage& storage, const std::string& directory) {
    const auto open = [&](storage::FilePtr& file, const std::string& name, storage::OpenMode how) -> Result<void> {
      SLUICE_TRY(file, storage.open(directory + "/" + name, how));
      return {};
    };
    Persisted outcome = outcome_of_write(open(log, segment_name(page.first_op), mode));
    if (outcome) outcome = write_and_sync(*log, 0, encode_first_page(page, slot.frontier));
    if (outcome) outcome = outcome_of_write(open(index, index_name(page.first_op), storage::OpenMode::kReplace));
    return outcome && !SLUICE_MUTATED(kRollDirectoryUnsynced) ? outcome_of_sync(storage.sync_directory(directory)) : outcome;
  }
};

SegmentRoller::SegmentRoller(LogIo& io, SegmentList& segments, LogSyncer& syncer, ZeroFiller& zeros, WriteScheduler& scheduler,
                             RecoveredLog& recovered)
    : io_(io),
      segments_(segments),
      syncer_(syncer),
      zeros_(zeros),
      scheduler_(scheduler),
      committed_(recovered.checkpoint ? recovered.checkpoint->op : Op{0}) {
  if (recovered.unsealed_log) {
    RecoveredSegment& previous = recovered.segments[recovered.segments.size() - 2];
    auto files = std::make_shared<const SegmentFiles>(SegmentFiles{std::move(recovered.unsealed_log), std::move(previous.index)});
    unsealed_ = Unsealed{std::move(files), previous.page.first_op, {previous.end, previous.bytes}, recovered.unsealed_slot};
  }
  // A seal proves that the entry after it was committed.
  const Segment& first_unsealed = unsealed_ ? segments.previous() : segments.active();
  if (&first_unsealed != &segments.oldest()) committed_ = std::max(committed_, first_unsealed.first_op());
}

void SegmentRoller::start_roll() {
  if (syncer_.is_syncing() || sealing_ || unsealed_ || zeros_.is_filling()) return;
  rolling_ = true;
  auto roll = std::make_shared<Roll>();
  roll->page = page_after(segments_.active().end, io_.options().group, io_.options().incarnation);
  roll->slot = syncer_.frontier().first_of(roll->page.first_op, {segments_.active().end, kSegmentPageBytes});
  roll->mode = std::exchange(partial_roll_, true) ? storage::OpenMode::kReplace : storage::OpenMode::kCreateNew;
  io_.run(
      [&storage = io_.storage(), directory = io_.directory(), log = segments_.log_file(), index = segments_.index_file(),
       zeros_at = zeros_.zeros_at(), roll] {
        const Persisted completed = complete_segment(*log, *index, zeros_at);
        roll->completed_previous = completed.has_value();
        return completed ? roll->create_files(storage, directory) : completed;
      },
      [this, roll](Persisted outcome) { on_rolled(*roll, std::move(outcome)); });
}

void SegmentRoller::on_rolled(Roll& roll, Persisted outcome) {
  rolling_ = false;
  const LogPoint end = segments_.written();
  if (roll.completed_previous) {
    syncer_.on_synced(end);
    zeros_.on_trimmed();
  }
  if (!outcome) return scheduler_.on_persisted(std::move(outcome));
  partial_roll_ = false;
  auto files = segments_.roll(roll.page, std::move(roll.log), std::move(roll.index));
  unsealed_ = Unsealed{std::move(files), segments_.previous().first_op(), end, syncer_.frontier().newest_slot()};
  syncer_.on_synced(roll.slot.frontier.durable, roll.slot);
  scheduler_.pump();  // a full-disk condition lasts until the entries that caused the roll are written
}

// The slots are overwritten one after the other, so that one of them is valid at any moment.
void SegmentRoller::start_seal() {
  sealing_ = true;
  const Unsealed segment = *std::exchange(unsealed_, std::nullopt);
  io_.run(
      [log = segment.files->log, seal = encode_frontier(seal_of(segment.first_op, segment.end))] {
        Persisted outcome;
        for (std::size_t slot = 0; outcome && slot < kFrontierSlots; ++slot) outcome = write_and_sync(*log, frontier_position(slot), seal);
        return outcome;
      },
      [this, segment](Persisted outcome) {
        sealing_ = false;
        if (!outcome && outcome.error().no_room) unsealed_ = segment;
        scheduler_.on_persisted(std::move(outcome));
      });
}

bool SegmentRoller::is_sealed(const Segment& segment) const {
  if (segments_.is_active(segment)) return false;
  return &segment != &segments_.previous() || (!unsealed_ && !sealing_);
}

std::size_t SegmentRoller::reopen_previous() {
  const Unsealed segment = *std::exchange(unsealed_, std::nullopt);
  segments_.unroll(*segment.files);
  return segment.newest_slot;
}

}  // namespace sluice::log
