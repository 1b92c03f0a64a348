// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/compactor.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "core/node/compaction/compaction_pass.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::uint64_t kCompactionReadBytes = 2ULL << 20;
constexpr std::uint64_t kCompactionBlockBytes = 512ULL << 10;
constexpr std::chrono::seconds kCompactionLookMax{10};
constexpr std::chrono::seconds kCompactionRetryMax{300};
constexpr std::chrono::seconds kCatchUpWait{10};
constexpr std::chrono::milliseconds kCatchUpPoll{20};
constexpr std::uint64_t kCatchUpBytesPerSecond = 8ULL << 20;
constexpr std::uint64_t kCatchUpGrowths = 32;

}  // namespace

struct Compactor::Run {
  CompactionQueue::Turn turn;
  std::uint64_t reign = 0;
  std::shared_ptr<CompactionPass> pass;  // shared with the job that feeds it
  std::deque<CompactionPass::Block> unwritten;
  std::vector<partition::PrefixBlock> written;
  std::uint64_t written_bytes = 0;
  Op roll;
  Clock::Monotonic wait_until;  // the limits of waits_for_a_backup()
  std::uint64_t wait_bytes_max = 0;
  bool confirming = false;
  bool publishing = false;
  Lifetime lifetime;
};

Compactor::Compactor(Partition partition) : partition_(std::move(partition)) {}
Compactor::~Compactor() = default;

bool Compactor::is_enabled() const {
  return !stopped_ && partition_.options.topic.cleanup != metadata::Cleanup::kDelete && partition_.options.compaction_queue;
}

bool Compactor::may_write() const {
  return !group().closing() && !group().fenced() && group().leads() && (!run_ || run_->reign == group().reign());
}

std::uint64_t Compactor::growth_bytes() const {
  return std::min(kCompactionGrowthBytes, group().log().options().segment_bytes);
}

CompactionVerdict Compactor::judge() const {
  if (!is_enabled() || !may_write() || partition_.clock.monotonic() < retry_at_) return {};
  std::optional<Retained> stored = partition_.stored();
  if (!stored) return {};
  const TimestampUs now = partition_.options.retention_time ? partition_.options.retention_time() : partition_.clock.wall();
  const CompactionCandidate candidate{*std::move(stored), group().segment_since().value_or(now), growth_bytes(),
                                      partition_.state.stable_offset()};
  return judge_compaction(partition_.options.topic, candidate, partition_.state.prefix(), now);
}

void Compactor::on_commit() {
  if (!is_enabled()) return;
  looked_at_bytes_ = std::min(looked_at_bytes_, group().log().size_bytes());
  if (group().log().size_bytes() - looked_at_bytes_ >= growth_bytes() / 8) look();
}

void Compactor::look() {
  if (!is_enabled() || !may_write()) status_.error.reset();
  if (!is_enabled()) return;
  const auto& after = group().log().options().after;
  if (!std::exchange(has_timer_, true)) {
    after(std::min<std::chrono::milliseconds>(compaction_interval(partition_.options.topic), kCompactionLookMax), lifetime_.guard([this] {
      has_timer_ = false;
      look();
    }));
  }
  looked_at_bytes_ = group().log().size_bytes();
  if (run_ || queued_ || judge().action == CompactionVerdict::Action::kNone) return;
  queued_ = true;
  partition_.options.compaction_queue->request(lifetime_.guard([this, &after](CompactionQueue::Turn turn) {
    // The turn may come from the destructor of another partition, so nothing starts inside this call.
    granted_ = std::move(turn);
    after(std::chrono::nanoseconds(0), lifetime_.guard([this] { begin(std::exchange(granted_, {})); }));
  }));
}

void Compactor::begin(CompactionQueue::Turn turn) {
  queued_ = false;
  const CompactionVerdict verdict = judge();
  if (verdict.action == CompactionVerdict::Action::kNone) return;
  run_ = std::make_unique<Run>();
  run_->turn = std::move(turn);
  run_->reign = group().reign();
  status_.progress = 0.0;
  if (auto space = check_space(0); !space) return end(space);
  // A trim to the current floor changes nothing. It only carries the roll.
  auto roll = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(partition::Trim{partition_.state.floor_offset()}));
  if (!roll) return end(fail(std::move(roll).error()));
  group().propose_with_roll(*std::move(roll), partition_.options.topic.enforce_fsync,
                            run_->lifetime.guard([this, verdict](Result<Proposed> rolled) {
                              if (!rolled) return end(fail(std::move(rolled).error()));
                              if (verdict.action == CompactionVerdict::Action::kRoll) return end({});
                              run_->roll = rolled->op;
                              plan(verdict, rolled->base_offset);
                            }));
}

void Compactor::plan(const CompactionVerdict& verdict, Offset rolled_at) {
  const metadata::TopicOptions& topic = partition_.options.topic;
  const auto view = partition_.host.inspect();
  if (!view) return end(fail(view.error()));
  // Records that were in flight at the verdict precede the roll, and their segment can only go if the pass covers them.
  const bool waits =
      metadata::kafka_time_limits(topic).min_compaction_lag ||
      (topic.retention.wait_for_consumers && (!partition_.state.consumers().empty() || !held_offsets(partition_.state).empty()));
  PassPlan plan{.from = view->first_offset,
                .end = std::max(view->first_offset, waits ? verdict.end : std::min(rolled_at, partition_.state.stable_offset())),
                .tombstones_end = verdict.tombstones_end,
                .codec = topic.compression,
                .key_bytes = partition_.options.compaction_queue->key_bytes(),
                .block_bytes = std::min(kCompactionBlockBytes, growth_bytes() / 2)};
  if (topic.cleanup == metadata::Cleanup::kCompactAndDelete && topic.retention.age)
    plan.block_span = *topic.retention.age / kSegmentsPerAge;
  run_->pass = std::make_shared<CompactionPass>(plan);
  step();
}

void Compactor::step() {
  if (!may_write()) return end({});
  const CompactionPass& pass = *run_->pass;
  if (pass.phase() != CompactionPass::Phase::kMarking) {
    const std::uint64_t bytes_left = pass.bytes_to_copy() - std::min(pass.bytes_to_copy(), run_->written_bytes);
    const bool has_more = pass.phase() == CompactionPass::Phase::kCopying || !run_->unwritten.empty();
    if (auto space = check_space(bytes_left); has_more && !space) return end(space);
  }
  if (!run_->unwritten.empty()) return append_block();
  if (pass.phase() == CompactionPass::Phase::kDone) {
    run_->turn.reset();
    const std::chrono::seconds copy_time(run_->written_bytes / kCatchUpBytesPerSecond);
    run_->wait_until = partition_.clock.monotonic() + kCatchUpWait + copy_time;
    run_->wait_bytes_max = group().log().size_bytes() + run_->written_bytes + kCatchUpGrowths * growth_bytes();
    return finish();
  }
  const double scanned = static_cast<double>(pass.position() - pass.plan().from) / static_cast<double>(pass.plan().end - pass.plan().from);
  status_.progress = std::max(*status_.progress, (scanned + (pass.phase() == CompactionPass::Phase::kCopying ? 1 : 0)) / 2);
  partition_.host.read({.from = pass.position(), .bytes_max = kCompactionReadBytes},
                       run_->lifetime.guard([this](Result<ReadOutcome> outcome) {
                         if (!outcome) return end(fail(std::move(outcome).error()));
                         feed(*std::move(outcome));
                       }));
}

void Compactor::feed(ReadOutcome outcome) {
  const auto blocks = std::make_shared<std::vector<CompactionPass::Block>>();
  auto job = [pass = run_->pass, blocks, outcome = std::move(outcome)]() -> Result<void> {
    SLUICE_TRY(*blocks, pass->feed(outcome.entries, outcome.gap_end));
    return {};
  };
  partition_.options.compaction_queue->io().submit(std::move(job), run_->lifetime.guard([this, blocks](const Result<void>& fed) {
    if (!fed) return end(fed);
    std::ranges::move(*blocks, std::back_inserter(run_->unwritten));
    step();
  }));
}

void Compactor::append_block() {
  CompactionPass::Block block = std::move(run_->unwritten.front());
  run_->unwritten.pop_front();
  group().propose(std::move(block.draft), partition_.options.topic.enforce_fsync,
                  run_->lifetime.guard([this, index = block.index](Result<Proposed> outcome) {
                    if (!outcome) return end(fail(std::move(outcome).error()));
                    run_->written.emplace_back(index).op = outcome->op;
                    run_->written_bytes += index.bytes;
                    step();
                  }));
}

// A pass may use the space in which records are already refused, because it frees more than it writes.
Result<void> Compactor::check_space(std::uint64_t bytes_left) const {
  const DiskRoom* room = partition_.options.room;
  if (room == nullptr || room->space().total == 0) return {};
  if (auto full = room->refuses_operations()) return fail(*std::move(full));
  if (const std::uint64_t needed = bytes_left + room->full_bytes() + room->reserve_bytes();
      needed > room->space().free && bytes_left != 0) {
    return fail(log::Errc::kStorageFull, fmt::format("compaction needs {} bytes of free disk space, and {} are free; free or add space",
                                                     needed, room->space().free));
  }
  const auto& peers_have_space = partition_.options.peers_have_space;
  if (run_->written_bytes + bytes_left > room->reserve_bytes() && peers_have_space && !peers_have_space()) {
    return fail(log::Errc::kStorageFull,
                fmt::format("compaction must copy {} bytes, and most nodes are low on disk space; free or add space", bytes_left));
  }
  return {};
}

// Publishing deletes the entries before the roll. A backup that lacks them would have to start over from a checkpoint, and under a steady
// load the next pass would overtake it again.
bool Compactor::waits_for_a_backup() const {
  const DiskRoom* room = partition_.options.room;
  if (room != nullptr && room->level() != RoomLevel::kEnough) return false;
  if (partition_.clock.monotonic() >= run_->wait_until || group().log().size_bytes() >= run_->wait_bytes_max) return false;
  const vsr::Replica& replica = group().replica();
  for (std::size_t index = 0; index < replica.replica_count(); ++index) {
    const vsr::ReplicaIndex backup(narrow<std::uint8_t>(index));
    if (backup != replica.primary() && replica.acknowledged_by(backup) < run_->roll) return true;
  }
  return false;
}

void Compactor::finish() {
  if (!may_write()) return end({});
  if (waits_for_a_backup()) return group().log().options().after(kCatchUpPoll, run_->lifetime.guard([this] { finish(); }));
  if (!partition_.options.confirm_retention) return publish();
  // This node may have missed that the topic is no longer compacted.
  run_->confirming = true;
  partition_.options.confirm_retention();
}

bool Compactor::on_confirmed(bool confirmed) {
  if (!run_ || !std::exchange(run_->confirming, false)) return false;
  if (!may_write()) {
    end({});
  } else if (confirmed) {
    publish();
  } else {
    group().log().options().after(kCompactionIntervalMin, run_->lifetime.guard([this] { finish(); }));
  }
  return true;
}

void Compactor::publish() {
  const CompactionPass& pass = *run_->pass;
  const partition::CompactedPrefix& old = partition_.state.prefix();
  // The waiting time of tombstones restarts only when none of those that it covered is left.
  const bool still_aging = pass.first_tombstone() < old.aging_end;
  const partition::PublishPrefix op{.from = pass.plan().from,
                                    .prefix = {.end = pass.plan().end,
                                               .blocks = std::move(run_->written),
                                               .first_tombstone = pass.first_tombstone(),
                                               .aging_end = still_aging ? old.aging_end : pass.plan().end,
                                               .aging_since = still_aging ? old.aging_since : partition_.clock.wall(),
                                               .passes = old.passes + 1,
                                               .removed = old.removed + pass.removed()}};
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(op));
  if (!draft) return end(fail(std::move(draft).error()));
  run_->publishing = true;
  // Synced whatever the topic promises: the blocks are about to become the only copy of records that were durable.
  group().propose(*std::move(draft), /*must_sync=*/true, run_->lifetime.guard([this](Result<Proposed> outcome) {
    if (!outcome) return end(fail(std::move(outcome).error()));
    status_.error.reset();
    abandoned_bytes_ = run_->written_bytes = 0;
    retry_delay_ = kCompactionIntervalMin;
    end({});
  }));
}

void Compactor::end(const Result<void>& outcome) {
  // A pass that loses its primary, or that a trim overtakes, has not failed.
  const bool failed =
      !outcome && may_write() && !outcome.error().is(partition::Errc::kTrimBackwards) && !outcome.error().is(Errc::kOutOfRange);
  if (run_) abandoned_bytes_ += run_->written_bytes;
  run_.reset();
  status_.progress.reset();
  if (failed) {
    ++status_.failures;
    const bool is_news = !status_.error || status_.error->code() != outcome.error().code();
    status_.error = outcome.error();
    retry_at_ = partition_.clock.monotonic() + retry_delay_;
    retry_delay_ = std::min(2 * retry_delay_, kCompactionRetryMax);
    const auto& warn = partition_.options.on_warning;
    if (is_news && warn) warn(Error(outcome.error()).with("while", "compacting").with("partition", partition_.options.name));
  }
  looked_at_bytes_ = 0;
  partition_.on_pass_ended();
}

void Compactor::cancel() {
  if (run_ && !run_->publishing) end({});
}

void Compactor::stop() {
  stopped_ = true;
  lifetime_.cancel();
  granted_.reset();
  run_.reset();
}

}  // namespace sluice::node
