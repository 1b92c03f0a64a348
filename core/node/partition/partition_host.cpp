// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/partition_host.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/node/compaction/compactor.hpp"
#include "core/node/disk/scrub_pace.hpp"
#include "core/node/errc.hpp"
#include "core/partition/epoch.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
PartitionHost::PartitionHost(Options options, std::unique_ptr<log::EntryLog> log, partition::PartitionState state, Shard& shard,
                             const Clock& clock, const GroupStart& start, std::unique_ptr<GroupPeers> peers)
    : options_(std::move(options)),
      shard_(shard),
      clock_(clock),
      state_(std::move(state)),
      start_gap_end_(peers ? Offset(0) : log->mint_from().value_or(Offset(0))),
      compactor_(make_compactor()),
      group_(std::move(log), *this, clock, start, std::move(peers)) {
  learn_sources();
}

// From what is applied, when nothing is under way.
void PartitionHost::learn_sources() {
  tenures_.clear();
  states_bytes_ = 0;
  for (const auto& [connector, position] : state_.sources()) {
    Tenure& tenure = tenures_[connector];
    tenure.epoch = position.epoch;
    if (!position.state) continue;
    tenure.sequence = position.state->sequence;
    tenure.state_bytes = position.state->bytes.size();
    states_bytes_ += tenure.state_bytes;
  }
  forgotten_epoch_ = state_.forgotten_epoch();
}

PartitionHost::~PartitionHost() {
  compactor_->stop();
  fail_waiters(Error(Errc::kStopped, fmt::format("{} is gone", options_.name)));
  if (flush_timer_) shard_.cancel(*flush_timer_);
  look_again(std::nullopt);
}

PartitionView PartitionHost::view() const {
  return {.state = &state_,
          .first_offset = first_offset(),
          .size_bytes = group_.log().size_bytes(),
          .scrub = &scrub_,
          .entries = &group_.log(),
          .compaction = &compactor_->status(),
          .dates = &dates_,
          .undelivered_deleted = undelivered_deleted_};
}

Result<PartitionView> PartitionHost::inspect() const {
  if (group_.fenced()) return fail(*group_.fenced());
  watch_dates();
  return view();
}

void PartitionHost::watch_dates() const {
  if (!dates_.observe(state_.last_timestamp(), state_.next_offset()) || !options_.on_notice) return;
  options_.on_notice(future_dates_error(options_.name, dates_.ahead()));
}

std::optional<Error> PartitionHost::lacks_space() const {
  if (!group_.lacks_space()) return std::nullopt;
  return Error(Errc::kReplicaBehind,
               fmt::format("{}: the disk of this node is full, so its replica is behind. Send the request to another node", options_.name));
}

Result<void> PartitionHost::check_open() const {
  if (group_.fenced()) return fail(*group_.fenced());
  if (group_.closing()) return fail(Errc::kStopped, fmt::format("{} is closing", options_.name));
  return {};
}

Result<void> PartitionHost::check_leads() {
  SLUICE_CHECK(check_open());
  if (!group_.leads() && !SLUICE_MUTATED(kBackupsJudge)) return fail(group_.refusal());
  if (std::exchange(reign_, group_.reign()) != group_.reign() && !SLUICE_MUTATED(kSourcesOfLastReign)) learn_sources();
  return {};
}

void PartitionHost::append(AppendRequest request, ProposeDone done) {
  if (auto leads = check_leads(); !leads) return done(fail(std::move(leads).error()));
  done = group_.confirming_refusals(std::move(done));
  const bool numbered = request.draft.header().has(entry::flag::kHasClient);
  if (numbered && !requests_.is_next(state_.clients(), request.draft.header(), done)) return;
  const bool sequenced = request.draft.header().has(entry::flag::kHasProducer);
  if (sequenced && !producers_.is_next(state_, request.draft.header(), clock_.wall(), done, state_.next_offset() < start_gap_end_)) return;
  // Before admission, which counts what it admits as begun: a refused one is to be tried again as it was.
  if (auto full = group_.storage_full()) return done(fail(std::move(*full)));
  if (options_.room != nullptr) {
    // An internal topic stores offsets, which consumers must be able to commit while the disk is low.
    const bool internal = options_.name.starts_with(metadata::kInternalStream);
    if (auto low = internal ? options_.room->refuses_operations() : options_.room->refuses_messages()) return done(fail(std::move(*low)));
    if (const std::uint64_t bytes = request.draft.stored_bytes(); !options_.room->claim(bytes))
      return done(fail(options_.room->too_large(bytes)));
  }
  if (request.source) {
    if (auto admitted = admit_source(*request.source); !admitted) return done(fail(std::move(admitted).error()));
  }
  if (numbered) done = requests_.begin(request.draft.header(), std::move(done));
  if (sequenced) done = producers_.begin(request.draft.header(), std::move(done));
  // A commit must not outlive the records or the end of its transaction.
  const bool must_sync = options_.topic.enforce_fsync || request.draft.header().has(entry::flag::kTransactional);
  append_draft(std::move(request.draft), must_sync, std::move(done));
}

void PartitionHost::append_draft(entry::EntryDraft draft, bool must_sync, ProposeDone done) {
  const auto since = group_.segment_since();
  const TimestampUs now = clock_.wall();
  // A gap starts a segment, so that retention can delete the records before it and keep the gap. Imported gaps are too many.
  const bool is_gap = draft.kind() == entry::EntryKind::kGap && !draft.header().has(entry::flag::kImported);
  if (is_gap || (since && begins_segment(options_.topic, draft.kind(), dates_.segment_start(*since, now), now))) {
    dates_.on_roll();
    group_.propose_with_roll(std::move(draft), must_sync, std::move(done));
  } else {
    group_.propose(std::move(draft), must_sync, std::move(done));
  }
}

// A trim makes room.
std::optional<Error> PartitionHost::no_room_for(const partition::PartitionOp& op) const {
  const bool makes_room = std::holds_alternative<partition::Trim>(op) && !SLUICE_MUTATED(kTrimsOnFullDisk);
  return options_.room == nullptr || makes_room ? std::nullopt : options_.room->refuses_operations();
}

SourceClaim SourceClaim::of(const partition::StateEnvelope& envelope) {
  return {.connector = envelope.state.connector,
          .epoch = envelope.epoch,
          .sequence = envelope.state.sequence,
          .state_bytes = envelope.state_bytes(),
          .base_sequence = envelope.base_sequence};
}

Result<void> PartitionHost::admit(const partition::PartitionOp& op) {
  if (const auto* begin = std::get_if<partition::BeginSource>(&op)) return admit_source_begin(*begin);
  if (const auto* envelope = std::get_if<partition::StateEnvelope>(&op)) return admit_source(SourceClaim::of(*envelope));
  if (const auto* forget = std::get_if<partition::ForgetSplit>(&op)) return admit_forget(*forget);
  if (const auto* forget = std::get_if<partition::ForgetConnector>(&op)) return admit_forget(*forget);
  return state_.check(op);
}

Result<void> PartitionHost::admit_source(const SourceClaim& claim) {
  const auto found = tenures_.find(claim.connector);
  if (found == tenures_.end()) {
    return fail(partition::Errc::kUnknownSource,
                fmt::format("{}: source '{}' is not registered in this partition", options_.name, claim.connector));
  }
  Tenure& tenure = found->second;
  if (claim.epoch != tenure.epoch && !SLUICE_MUTATED(kZombieAdmitted)) {
    return fail(partition::Errc::kFenced, fmt::format("{}: source '{}' appends with epoch {}, the newest assignment has epoch {}",
                                                      options_.name, claim.connector, claim.epoch, tenure.epoch));
  }
  if (claim.fence_only) return {};
  if (tenure.sequence && claim.sequence <= *tenure.sequence) {
    return fail(partition::Errc::kStateSequence, fmt::format("{}: source '{}' appends state {}, the newest is {}", options_.name,
                                                             claim.connector, claim.sequence, *tenure.sequence));
  }
  if (claim.base_sequence != 0 && claim.base_sequence != tenure.sequence) {
    return fail(partition::Errc::kStateSequence, fmt::format("{}: source '{}' appends a patch to state {}, the newest is {}", options_.name,
                                                             claim.connector, claim.base_sequence, tenure.sequence.value_or(0)));
  }
  const std::size_t together = states_bytes_ - tenure.state_bytes + claim.state_bytes;
  if (together > partition::kSourceStatesBytesMax) {
    return fail(partition::Errc::kLimit, fmt::format("{}: with the new state of '{}' its source states would have {} bytes, at most {} "
                                                     "are allowed",
                                                     options_.name, claim.connector, together, partition::kSourceStatesBytesMax));
  }
  states_bytes_ = together;
  tenure.state_bytes = claim.state_bytes;
  tenure.sequence = claim.sequence;
  return {};
}

Result<void> PartitionHost::admit_source_begin(const partition::BeginSource& begin) {
  const std::string& connector = begin.connector;
  SLUICE_CHECK(state_.check(begin));
  SLUICE_CHECK(partition::check_source_placement(tenures_, connector, begin.placement));
  if (!tenures_.contains(connector) && tenures_.size() >= partition::kSourcesMax) {
    return fail(partition::Errc::kLimit, fmt::format("{} has {} sources, no more are allowed", options_.name, partition::kSourcesMax));
  }
  Tenure& tenure = tenures_.try_emplace(connector, Tenure{.epoch = forgotten_epoch_}).first->second;
  tenure.epoch = partition::next_epoch(tenure.epoch, begin.placement);
  return {};
}

Result<void> PartitionHost::admit_forget(const partition::ForgetConnector& forget) {
  SLUICE_CHECK(state_.check(forget));
  std::erase_if(tenures_, [&](const auto& source) {
    if (partition::key_of(source.first) != forget.key) return false;
    forgotten_epoch_ = std::max(forgotten_epoch_, partition::counter_of(source.second.epoch));
    states_bytes_ -= source.second.state_bytes;
    return true;
  });
  return {};
}

Result<void> PartitionHost::admit_forget(const partition::ForgetSplit& forget) {
  SLUICE_CHECK(state_.check(forget));
  // What is on its way may have begun it anew, or have forgotten it already.
  const auto found = tenures_.find(forget.source);
  if (found == tenures_.end() || found->second.epoch != forget.epoch) {
    return fail(partition::Errc::kFenced,
                fmt::format("{}: source '{}' cannot be removed with epoch {}, which is stale", options_.name, forget.source, forget.epoch));
  }
  forgotten_epoch_ = std::max(forgotten_epoch_, partition::counter_of(forget.epoch));
  states_bytes_ -= found->second.state_bytes;
  tenures_.erase(found);
  return {};
}

void PartitionHost::propose(const partition::PartitionOp& op, Completion<PartitionView> done, std::optional<partition::RequestId> request) {
  if (auto leads = check_leads(); !leads) return done(fail(std::move(leads).error()));
  const bool is_end = std::holds_alternative<partition::EndTransaction>(op);
  auto draft = entry::EntryDraft::operation(is_end ? entry::EntryKind::kTransactionEnd : entry::EntryKind::kPartitionOp, encode(op));
  if (!draft) return done(fail(std::move(draft).error()));
  done = group_.confirming_refusals(std::move(done));
  if (request) draft->set_request(request->client, request->number);
  ProposeDone answer = [this, request, done = std::move(done)](Result<Proposed> outcome) mutable {
    if (!outcome) {
      Error refused = std::move(outcome).error();
      const partition::RequestOutcome* logged = request ? state_.clients().outcome(*request) : nullptr;
      if (logged != nullptr) refused.with(std::string(kRefusedAsOp), std::to_string(logged->op.value()));
      return done(fail(std::move(refused)));
    }
    PartitionView now = view();
    if (request) now.begun = state_.clients().outcome(*request)->epoch;
    done(now);
  };
  if (request && !requests_.is_next(state_.clients(), draft->header(), answer)) return;
  if (auto full = group_.storage_full()) return answer(fail(std::move(*full)));
  if (auto full = no_room_for(op)) return answer(fail(std::move(*full)));
  if (auto admitted = admit(op); !admitted) return answer(fail(std::move(admitted).error()));
  if (request) answer = requests_.begin(draft->header(), std::move(answer));
  const bool is_transactional = partition::transaction_of(op) != nullptr;
  if (is_transactional) answer = producers_.begin(op, std::move(answer));
  append_draft(*std::move(draft), options_.topic.enforce_fsync || is_transactional, std::move(answer));
}

Result<void> PartitionHost::apply(const entry::EntryView& entry) {
  // Only a roll, a consumer's progress or time can make a whole segment superfluous.
  const bool awaits_time = options_.topic.retention.age && !retention_timer_;
  if (awaits_time || entry.header().kind != entry::EntryKind::kMessages || entry.header().has(entry::flag::kFirstOfSegment)) {
    retention_due_ = true;
  }
  if (entry.header().has(entry::flag::kFirstOfSegment)) dates_.on_roll();
  report_if_trim(entry);
  const Offset floor = state_.floor_offset();
  auto applied = state_.apply(entry);
  trimmed_ = trimmed_ || state_.floor_offset() > floor;
  published_ = published_ || state_.prefix().published_op == entry.header().op;
  return applied;
}

void PartitionHost::on_commit() {
  watch_dates();
  if (trimmed_) dates_.on_trim(state_.floor_offset());
  wake_waiters();
  schedule_flush();
  if (std::exchange(trimmed_, false) && !group_.leads()) group_.request_checkpoint();
  if (std::exchange(published_, false)) group_.request_checkpoint();
  apply_retention();
  compactor_->on_commit();
  move_aborted_ranges();
}

void PartitionHost::on_warning(const Error& error) {
  if (options_.on_warning) options_.on_warning(Error(error).with("partition", options_.name));
}

void PartitionHost::on_fenced(const Error& error) {
  Error fatal = error;
  fatal.with("partition", options_.name);
  fail_waiters(fatal);
  if (options_.on_fatal) options_.on_fatal(std::move(fatal));
}

void PartitionHost::close(std::move_only_function<void(Result<void>)> done) {
  compactor_->stop();
  fail_waiters(Error(Errc::kStopped, fmt::format("{} is closing", options_.name)));
  if (flush_timer_) shard_.cancel(*std::exchange(flush_timer_, std::nullopt));
  look_again(std::nullopt);
  group_.close(std::move(done));
}

void PartitionHost::schedule_flush() {
  if (options_.topic.enforce_fsync || group_.closing() || group_.log().unsynced_bytes() == 0) return;
  if (group_.log().unsynced_bytes() >= kFlushEarlyBytes) return group_.flush();
  if (flush_timer_) return;
  flush_timer_ = shard_.after(options_.topic.flush_interval, [this] {
    flush_timer_.reset();
    group_.flush();
  });
}

bool PartitionHost::scrub(std::chrono::nanoseconds interval, Completion<std::uint64_t> done) {
  if (group_.closing() || group_.fenced()) return false;
  const std::vector<log::EntryLog::SegmentInfo> segments = group_.log().sealed_segments();
  const auto place = scrub_.next(segments, clock_.monotonic(), interval);
  if (!place) return false;
  auto on_step = [this, done = std::move(done)](Result<log::ScrubStep> step) mutable {
    if (!step) return done(fail(std::move(step).error()));
    const bool is_news = scrub_.note(*step, clock_.monotonic());
    if (is_news && options_.on_damage) options_.on_damage(Error(*step->damage).with("partition", options_.name));
    if (step->damage) group_.mend(*step->damage);
    done(step->bytes);
  };
  group_.log().scrub(*place, kScrubStepBytes, group_.tracked<log::ScrubStep>(std::move(on_step)));
  return true;
}

}  // namespace sluice::node
