// SPDX-License-Identifier: Apache-2.0
#include "core/partition/partition_state.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/base/mutation.hpp"
#include "core/partition/epoch.hpp"
#include "core/partition/errc.hpp"
#include "core/partition/state_patch.hpp"

namespace sluice::partition {
namespace {

constexpr std::ptrdiff_t kTrimmedGapsKept = 64;  // they tell how many records a reader below the floor has missed

Result<void> check_name(std::string_view what, std::string_view name, std::size_t bytes_max) {
  if (name.empty() || name.size() > bytes_max) {
    return fail(Errc::kInvalidName, fmt::format("a {} name has {} bytes, 1 to {} are allowed", what, name.size(), bytes_max));
  }
  return {};
}

// The sum of the buckets, or nothing if it does not fit: such counts explain nothing.
std::optional<std::uint64_t> checked_sum(const Accounting& accounting) {
  std::uint64_t sum = 0;
  for (const std::uint64_t count :
       {accounting.delivered, accounting.filtered, accounting.skipped, accounting.dead_lettered, accounting.expired, accounting.gap}) {
    if (__builtin_add_overflow(sum, count, &sum)) return std::nullopt;
  }
  return sum;
}

bool any_bucket_shrinks(const Accounting& from, const Accounting& to) {
  return to.delivered < from.delivered || to.filtered < from.filtered || to.skipped < from.skipped ||
         to.dead_lettered < from.dead_lettered || to.expired < from.expired || to.gap < from.gap;
}

}  // namespace

Offset PartitionState::records_end() const {
  Offset end = next_offset_;
  for (auto gap = gaps_.rbegin(); gap != gaps_.rend() && gap->to == end; ++gap) end = gap->from;
  if (end <= prefix_.end) end = prefix_.blocks.empty() ? floor_offset_ : prefix_.blocks.back().end;
  return std::max(end, floor_offset_);
}

Offset PartitionState::stable_offset() const {
  // A deferred state does not know which of the earlier records are aborted.
  if (deferred_op_ != Op(0) && !transactions_.empty()) return floor_offset_;
  const TransactionIndex::Transaction* oldest = transactions_.oldest_open();
  return oldest == nullptr ? next_offset_ : std::max(oldest->first_offset.value_or(next_offset_), floor_offset_);
}

std::vector<OffsetRange> PartitionState::offsets_without_records() const {
  std::vector<OffsetRange> ranges = gaps_;
  transactions_.hidden().merge_into(ranges, next_offset_);
  return ranges;
}

const GroupPosition* PartitionState::consumer(std::string_view group) const {
  const auto found = consumers_.find(group);
  return found == consumers_.end() ? nullptr : &found->second;
}

const SourcePosition* PartitionState::source(std::string_view connector) const {
  const auto found = sources_.find(connector);
  return found == sources_.end() ? nullptr : &found->second;
}

Result<void> PartitionState::check_commit(const CommitOffset& commit) const {
  const GroupPosition* position = consumer(commit.group);
  if (position == nullptr) return fail(Errc::kUnknownGroup, fmt::format("consumer group '{}' has no assignment here", commit.group));
  if (commit.epoch != position->epoch && !SLUICE_MUTATED(kVsrZombieCommits)) {
    return fail(Errc::kFenced, fmt::format("consumer group '{}': a commit of epoch {}, the assignment has epoch {}", commit.group,
                                           commit.epoch, position->epoch));
  }
  if (commit.committed_next < position->committed_next) {
    return fail(Errc::kCommitBackwards, fmt::format("consumer group '{}': a commit of {}, {} is committed already", commit.group,
                                                    commit.committed_next, position->committed_next));
  }
  if (commit.committed_next > next_offset_) {
    return fail(Errc::kBeyondEnd, fmt::format("consumer group '{}': a commit of {}, the partition ends at {}", commit.group,
                                              commit.committed_next, next_offset_));
  }
  const std::uint64_t covered = commit.committed_next - position->start_offset;
  const auto sum = checked_sum(commit.accounting);
  if (sum != covered) {
    return fail(Errc::kAccountingMismatch,
                fmt::format("consumer group '{}': the counts add up to {} records, but offsets {} to {} are {}", commit.group,
                            sum ? std::to_string(*sum) : "too many", position->start_offset, commit.committed_next, covered));
  }
  if (any_bucket_shrinks(position->accounting, commit.accounting)) {
    return fail(Errc::kCommitBackwards, fmt::format("consumer group '{}': a record count is smaller than the committed one", commit.group));
  }
  return {};
}

Result<void> PartitionState::check_forget(const ForgetSplit& forget) const {
  if (!forget.source.contains('/'))
    return fail(Errc::kInvalidName, fmt::format("'{}' is not a split name, so its state cannot be removed", forget.source));
  const SourcePosition* position = source(forget.source);
  if (position == nullptr || source(key_of(forget.source)) == nullptr)
    return fail(Errc::kUnknownSource, fmt::format("source '{}' is not registered in this partition", forget.source));
  if (forget.epoch != position->epoch) {
    return fail(Errc::kFenced, fmt::format("source '{}' cannot be removed with epoch {}, but its newest is {}", forget.source, forget.epoch,
                                           position->epoch));
  }
  return {};
}

// Whether the group may begin there.
Result<void> PartitionState::check_place(const std::string& group, Offset start) const {
  if (start > next_offset_) {
    return fail(Errc::kBeyondEnd,
                fmt::format("consumer group '{}' would start at {}, the partition ends at {}", group, start, next_offset_));
  }
  if (consumer(group) == nullptr && consumers_.size() >= kConsumersMax)
    return fail(Errc::kLimit, fmt::format("this partition has {} consumer groups, no more are allowed", kConsumersMax));
  return {};
}

Result<void> PartitionState::check(const PartitionOp& op) const {
  if (const auto* begin = std::get_if<BeginAssignment>(&op)) {
    SLUICE_CHECK(check_name("consumer group", begin->group, kMemberNameMax));
    const GroupPosition* known = consumer(begin->group);
    SLUICE_CHECK(check_placement(begin->group, known != nullptr ? known->epoch : Epoch{}, begin->placement));
    return known != nullptr ? Result<void>() : check_place(begin->group, begin->start);
  }
  if (const auto* seek = std::get_if<SeekGroup>(&op)) {
    SLUICE_CHECK(check_name("consumer group", seek->group, kMemberNameMax));
    return check_place(seek->group, seek->to);
  }
  if (const auto* added = std::get_if<RegisterGroup>(&op)) return check(SeekGroup{added->group, floor_offset_});
  if (const auto* commit = std::get_if<CommitOffset>(&op)) return check_commit(*commit);
  if (const auto* begin = std::get_if<BeginSource>(&op)) {
    SLUICE_CHECK(check_name("source", begin->connector, kSourceNameMax));
    if (source(begin->connector) == nullptr && sources_.size() >= kSourcesMax) {
      return fail(Errc::kLimit, fmt::format("this partition has {} sources, no more are allowed", kSourcesMax));
    }
    return check_source_placement(sources_, begin->connector, begin->placement);
  }
  if (const auto* envelope = std::get_if<StateEnvelope>(&op)) return check_state(*envelope);
  if (const auto* forget = std::get_if<ForgetSplit>(&op)) return check_forget(*forget);
  if (const auto* forget = std::get_if<ForgetConnector>(&op)) return check_name("connector", forget->key, kMemberNameMax);
  if (transaction_of(op) != nullptr) return {};
  const Offset floor = std::get<Trim>(op).floor;
  if (floor < floor_offset_ && !SLUICE_MUTATED(kTrimGoesBack))
    return fail(Errc::kTrimBackwards, fmt::format("a trim to {}, everything below {} is trimmed already", floor, floor_offset_));
  if (floor > next_offset_ && !SLUICE_MUTATED(kTrimBeyondEnd))
    return fail(Errc::kBeyondEnd, fmt::format("a trim to {}, the partition ends at {}", floor, next_offset_));
  return {};
}

Result<void> PartitionState::check_state(const StateEnvelope& envelope) const {
  const std::string& connector = envelope.state.connector;
  const SourcePosition* position = source(connector);
  if (position == nullptr) return fail(Errc::kUnknownSource, fmt::format("source '{}' is not registered in this partition", connector));
  if (envelope.epoch != position->epoch && !SLUICE_MUTATED(kVsrZombieStores)) {
    return fail(Errc::kFenced,
                fmt::format("source '{}': a state of epoch {}, the assignment has epoch {}", connector, envelope.epoch, position->epoch));
  }
  if (position->state && envelope.state.sequence <= position->state->sequence) {
    return fail(Errc::kStateSequence, fmt::format("source '{}': a state of sequence {}, the stored one has {}", connector,
                                                  envelope.state.sequence, position->state->sequence));
  }
  if (const std::uint64_t stored = position->state ? position->state->sequence : 0;
      envelope.base_sequence != 0 && envelope.base_sequence != stored) {
    return fail(Errc::kStateSequence,
                fmt::format("source '{}': a patch to state {}, the stored one is {}", connector, envelope.base_sequence, stored));
  }
  return {};
}

Result<void> PartitionState::apply(const entry::EntryView& entry) {
  const entry::EntryHeader& header = entry.header();
  SLUICE_ASSERT(header.op > last_op_, "op {} last {}", header.op, last_op_);
  last_op_ = header.op;
  last_identity_ = header.identity;
  last_timestamp_ = header.base_timestamp;
  next_offset_ = header.next_offset;
  if (header.op < deferred_op_) return {};
  if (header.op == deferred_op_) {
    SLUICE_TRY(*this, decode_checkpoint(deferred_checkpoint_));
    return {};
  }
  Result<Epoch> outcome = apply_body(entry);
  if (header.has(entry::flag::kHasClient)) record(header, outcome);
  if (header.has(entry::flag::kTransactional)) transactions_.add_batch(header);
  if (header.has(entry::flag::kHasProducer)) producers_.record(header, transactions_.has_open_records(header.producer().id));
  if (!outcome) return fail(std::move(outcome).error());
  return {};
}

PartitionState PartitionState::deferred_from(const entry::EntryHeader& next) const {
  PartitionState earlier;
  earlier.last_op_ = next.op - 1;
  earlier.last_identity_ = next.parent;
  earlier.last_timestamp_ = next.base_timestamp - 1;
  earlier.next_offset_ = next.base_offset;
  earlier.floor_offset_ = std::min(floor_offset_, next.base_offset);
  earlier.transactions_ = transactions_;
  earlier.deferred_op_ = last_op_;
  earlier.deferred_checkpoint_ = encode_checkpoint();
  return earlier;
}

void PartitionState::record(const entry::EntryHeader& request, const Result<Epoch>& outcome) {
  RequestOutcome known{request.request, request.body_checksum, request.op, request.base_offset, request.next_offset};
  if (outcome) {
    if (!SLUICE_MUTATED(kBegunEpochForgotten)) known.epoch = *outcome;
  } else {
    const ErrorKind kind = outcome.error().kind();
    if (kind == ErrorKind::kCorrupt || kind == ErrorKind::kGiveUp) return;  // this state has come to its end
    known.refused = refusal_of(outcome.error());
  }
  clients_.record(request.client, known);
}

Result<Epoch> PartitionState::apply_body(const entry::EntryView& entry) {
  const entry::EntryHeader& header = entry.header();
  switch (header.kind) {
    case entry::EntryKind::kMessages: {
      const Bytes section = entry.body().subspan(header.messages_bytes);
      if (section.empty()) return Epoch{};
      SLUICE_TRY(StateEnvelope envelope, decode_envelope(section));
      SLUICE_CHECK(store_state(std::move(envelope)));
      return Epoch{};
    }
    case entry::EntryKind::kPartitionOp:
    case entry::EntryKind::kTransactionEnd:
      return apply_op_entry(entry);
    case entry::EntryKind::kGap:
      add_gap({header.base_offset, header.next_offset});
      return Epoch{};
    case entry::EntryKind::kCatalogCommand:
      break;
  }
  return fail(Errc::kMalformed, fmt::format("op {}: an entry of kind '{}' is invalid in a partition", header.op, to_string(header.kind)));
}

Result<Epoch> PartitionState::apply_op_entry(const entry::EntryView& entry) {
  const entry::EntryHeader& header = entry.header();
  if (is_op(entry.body(), CompactionOp::kBlock)) return Epoch{};
  if (is_op(entry.body(), CompactionOp::kPublish)) {
    SLUICE_TRY(PublishPrefix op, decode_publish(entry.body()));
    SLUICE_CHECK(publish(std::move(op)));
    return Epoch{};
  }
  if (is_aborted_block(entry.body())) {
    SLUICE_TRY(const std::vector<AbortedRange> ranges, decode_aborted_block(entry.body()));
    transactions_.aborted().move_to_block(header.op, ranges);
    return Epoch{};
  }
  SLUICE_TRY(const PartitionOp op, decode_op(entry.body()));
  const auto* end = std::get_if<EndTransaction>(&op);
  if ((end != nullptr) != (header.kind == entry::EntryKind::kTransactionEnd))
    return fail(Errc::kMalformed, fmt::format("op {}: the body does not fit an entry of kind '{}'", header.op, to_string(header.kind)));
  const TransactionRef* transaction = transaction_of(op);
  if (transaction == nullptr) return apply_op(op);
  end != nullptr ? transactions_.end(*end, header) : transactions_.begin(std::get<BeginTransaction>(op), header);
  producers_.set_pinned(transaction->producer_id, transactions_.has_open_records(transaction->producer_id));
  return Epoch{};
}

Result<void> PartitionState::store_state(StateEnvelope envelope) {
  SLUICE_CHECK(check_state(envelope));
  std::optional<SourceState>& stored = sources_.find(envelope.state.connector)->second.state;
  if (stored && envelope.base_sequence != 0) {
    auto patched = apply_patch(stored->bytes, envelope.state.bytes);
    if (!patched) {
      return fail(Errc::kStateSequence,
                  fmt::format("source '{}': a patch does not fit the stored state {}", stored->connector, stored->sequence));
    }
    envelope.state.bytes = *std::move(patched);
  }
  stored = std::move(envelope.state);
  return {};
}

void PartitionState::forget(const ForgetSplit& forget) {
  const auto split = sources_.find(forget.source);
  if (forget.counts && split->second.state) {
    ForgottenSplits& together = sources_.find(key_of(forget.source))->second.forgotten;
    together.in += split->second.state->in;
    together.accounting += split->second.state->accounting;
  }
  if (!SLUICE_MUTATED(kForgottenEpochsReturn)) forgotten_epoch_ = std::max(forgotten_epoch_, counter_of(split->second.epoch));
  if (split->second.state) forgotten_sequence_ = std::max(forgotten_sequence_, split->second.state->sequence);
  sources_.erase(split);
}

void PartitionState::forget_connector(const std::string& key) {
  if (const auto group = consumers_.find(key); group != consumers_.end()) {
    forgotten_group_epoch_ = std::max(forgotten_group_epoch_, counter_of(group->second.epoch));
    consumers_.erase(group);
  }
  for (auto at = sources_.begin(); at != sources_.end();) {
    const std::string& name = (at++)->first;
    if (key_of(name) == key) forget({.source = name});
  }
}

void PartitionState::add_gap(OffsetRange gap) {
  if (gap.from >= gap.to) return;
  if (gaps_.size() == kGapsMax && gaps_.back().to == gap.from) {
    gaps_.back().to = gap.to;  // a crash loop must not evict the gap that follows the last record
    return;
  }
  if (gaps_.size() == kGapsMax) gaps_.erase(gaps_.begin());
  gaps_.push_back(gap);
}

void PartitionState::trim(Offset floor) {
  floor_offset_ = floor;
  if (floor >= prefix_.end) prefix_.blocks = {};
  transactions_.aborted().forget_below(std::max(floor, prefix_.end));
  transactions_.hidden().trim(floor);
  const auto live = std::ranges::upper_bound(gaps_, std::max(floor, prefix_.end), {}, &OffsetRange::to);
  if (live - gaps_.begin() > kTrimmedGapsKept) gaps_.erase(gaps_.begin(), live - kTrimmedGapsKept);
}

Result<void> PartitionState::publish(PublishPrefix op) {
  if (op.prefix.end > next_offset_ || (!op.prefix.blocks.empty() && op.prefix.blocks.back().op >= last_op_))
    return fail(Errc::kBeyondEnd, fmt::format("a compaction up to {} names offsets or blocks beyond the partition's end", op.prefix.end));
  // A trim that reached the end of the pass may have released the segments that hold its blocks.
  const bool overtaken = op.from < floor_offset_ && floor_offset_ >= op.prefix.end;
  if (overtaken || op.prefix.end < prefix_.end || op.prefix.passes != prefix_.passes + 1)
    return fail(Errc::kTrimBackwards, fmt::format("the offsets {} to {} changed while they were compacted", op.from, op.prefix.end));
  prefix_ = std::move(op.prefix);
  prefix_.published_op = last_op_;
  prefix_.published_at = last_timestamp_;
  trim(std::max(op.from, floor_offset_));
  return {};
}

Result<Epoch> PartitionState::apply_op(const PartitionOp& op) {
  SLUICE_CHECK(check(op));
  if (const auto* begin = std::get_if<BeginAssignment>(&op)) {
    const auto [position, added] = consumers_.try_emplace(begin->group);
    if (added) position->second = {.epoch = forgotten_group_epoch_, .start_offset = begin->start, .committed_next = begin->start};
    return position->second.epoch = next_epoch(position->second.epoch, begin->placement);
  }
  if (const auto* seek = std::get_if<SeekGroup>(&op)) {
    GroupPosition& position = consumers_.try_emplace(seek->group, GroupPosition{.epoch = forgotten_group_epoch_}).first->second;
    position = {.epoch = position.epoch.next(), .start_offset = seek->to, .committed_next = seek->to};
    return position.epoch;
  }
  if (const auto* added = std::get_if<RegisterGroup>(&op))
    return consumers_.contains(added->group) ? Epoch{} : apply_op(SeekGroup{added->group, floor_offset_});
  if (const auto* begin = std::get_if<BeginSource>(&op)) {
    const auto [source, added] = sources_.try_emplace(begin->connector, SourcePosition{.epoch = forgotten_epoch_});
    return source->second.epoch = next_epoch(source->second.epoch, begin->placement);
  }
  if (const auto* commit = std::get_if<CommitOffset>(&op)) {
    GroupPosition& position = consumers_.find(commit->group)->second;
    position.committed_next = commit->committed_next;
    position.accounting = commit->accounting;
  } else if (const auto* envelope = std::get_if<StateEnvelope>(&op)) {
    SLUICE_CHECK(store_state(*envelope));
  } else if (const auto* split = std::get_if<ForgetSplit>(&op)) {
    forget(*split);
  } else if (const auto* connector = std::get_if<ForgetConnector>(&op)) {
    forget_connector(connector->key);
  } else {
    trim(std::get<Trim>(op).floor);
  }
  return Epoch{};
}

}  // namespace sluice::partition
