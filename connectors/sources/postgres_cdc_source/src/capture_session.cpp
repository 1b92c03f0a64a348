// SPDX-License-Identifier: Apache-2.0
#include "capture_session.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "connectors/lib/cdc/snapshot_reason.hpp"

namespace sluice::postgres {
namespace {

constexpr Duration kBacklogWait{2'000};
constexpr Duration kGatherWait{100};
constexpr Duration kSnapshotPollInterval{2};
constexpr Duration kHurryInterval{20};
constexpr Duration kHurryIntervalMax{500};
constexpr Duration kSlotReleaseWait{5'000};
constexpr Duration kStatusInterval{1'000};
constexpr std::size_t kStreamShareMessages = 30'000;
constexpr std::size_t kUncheckedTransactionsMax = 16;
constexpr std::uint64_t kCheckSpacingNs = 100'000'000;
constexpr std::string_view kUndefinedObject = "42704";
constexpr std::string_view kUntranslatableCharacter = "22P05";

}  // namespace

CaptureSession::CaptureSession(const CdcConfig& config, const Context& context, CaptureProgress& progress, CaptureStatus& status,
                               std::unique_ptr<SlotConnection> server)
    : config_(config),
      context_(context),
      progress_(progress),
      state_(progress.state),
      status_(status),
      server_(std::move(server)),
      catalog_(config, sql_),
      events_(config, context, state_, progress.outbox, sql_),
      tracker_(config, context, sql_, catalog_, state_, events_),
      snapshots_(config, context, sql_, state_, tracker_, events_),
      reader_({.config = config,
               .context = context,
               .state = state_,
               .latest = progress.latest,
               .outbox = progress.outbox,
               .tracker = tracker_,
               .snapshots = snapshots_,
               .events = events_}) {
  const std::uint64_t fork = slot_.check(state_);
  if (state_.capture) {
    slot_.keep_claim();
  } else {
    slot_.require_available();  // before the publication changes, since a job of the same name has that too
  }
  // Before the slot: pgoutput fails on changes that are older than the publication.
  if (!state_.capture || !progress.undecodable.empty()) static_cast<void>(catalog_.publish(state_));
  const std::uint64_t start = state_.capture ? 0 : slot_.ensure();
  slot_.enable_failover();
  sql_.set_up(Workload::kCatalog);
  backlog_end_ = slot_.wal_end();
  // Its markers must follow the whole backlog.
  Observation first = catalog_.publish(state_);
  const Timeline timeline = slot_.timeline();

  // Nothing below fails, so the state never records a part of it.
  const bool first_start = !state_.capture;
  Capture& capture = state_.edit();
  if (first_start) {
    std::random_device entropy;
    capture.slot = config_.slot;
    capture.trims_padding = config_.trim_padding;
    capture.signal_cursor = progress.signal_cursor;
    capture.system_id = slot_.system_id();
    capture.generation = fmt::format("{:08x}{:08x}", entropy(), entropy());
    state_.position.lsn = start;
  }
  ++capture.epoch;
  if (fork != 0) capture.fork = fork;
  // After a crash, the log can have events past the stored position. Debezium's envelope has no marker that withdraws them.
  if (fork != 0 && config_.is_debezium() && !progress.caught_up) cdc::raise_notice(context_, cdc::Notice::kFailover);
  progress.latest.timeline = timeline;
  tracker_.start(std::move(first), progress.starts_over);
  const std::string undecodable = std::exchange(progress.undecodable, {});
  const bool skips = !undecodable.empty();
  if (skips) state_.position = std::max(state_.position, Position{.lsn = backlog_end_});
  const auto tables = state_.capture->tables;
  for (const auto& [oid, table] : tables) {
    if (skips) tracker_.reread(oid, undecodable, /*requested=*/false, /*drops=*/true);
    const auto request = progress.latest.requests.find(oid);
    if ((request != progress.latest.requests.end() && request->second == UINT64_MAX) ||
        (progress.reads_again && table->step == TableState::Step::kStreaming))
      tracker_.reread(oid, cdc::kRequestedReason, /*requested=*/true);
  }
  progress.latest.requests.clear();
  progress.reads_again = false;
  // The generation and the epoch must be stored before any event carries them. A deposed instance cannot store state, so its snapshot
  // events never follow its successor's.
  progress.outbox.checkpoint(state_);
  checkpoint_revision_ = state_.capture->revision;
  next_idle_ns_ = deadline_after(context_, config_.idle_interval);
  show_status();
}

void CaptureSession::start_stream() {
  stream_.emplace(config_, context_, sql_.same_server(), state_.position.lsn);
  // The server silently starts later than requested if the slot has moved. Nobody else can move it from here on.
  slot_.check(state_);
  stream_->confirm(progress_.stored.position.lsn);
}

void CaptureSession::restart_stream() {
  stream_.reset();
  // The server releases the slot a moment after the connection has closed.
  const std::uint64_t deadline = deadline_after(context_, kSlotReleaseWait);
  while (context_.monotonic_ns() < deadline &&
         !sql_.query("SELECT FROM pg_replication_slots WHERE slot_name = $1 AND active", {config_.slot}).empty()) {
    context_.wait_until_ns(deadline_after(context_, kSnapshotPollInterval));
  }
  start_stream();
}

void CaptureSession::fill(const PollRequest& request, bool takes_blocks) {
  events_.begin_poll(request, takes_blocks);
  const Position before = state_.position;
  try {
    if (!stream_) {
      start_stream();
      context_.log(LogLevel::kInfo, fmt::format("streaming from slot {} at {}", config_.slot, format_lsn(state_.position.lsn)));
    }
    read_stream(request);
  } catch (const SqlError& error) {
    if (error.sqlstate() == kUndefinedObject && std::string_view(error.what()).find(config_.publication) != std::string::npos) {
      progress_.undecodable = "its publication was dropped";
    } else if (error.sqlstate() == kUntranslatableCharacter && config_.snapshot) {
      progress_.undecodable = "the stream had a character without a UTF-8 equivalent";
    }
    throw;
  }
  // Listing a few transactions for too long is harmless, so their events do not wait for this query.
  std::vector<Transaction>& unseen = progress_.latest.unseen;
  if (unseen.size() > (progress_.outbox.has_unsent() ? kUncheckedTransactionsMax : 0)) {
    const Visibility now = Visibility::now(sql_, slot_.standby());
    std::erase_if(unseen, [&](Transaction transaction) { return now.sees(transaction); });
  }
  if (state_.position != before) progress_.latest.timeline = slot_.timeline();
  if (progress_.finished) return;
  const std::uint64_t stored_lsn = progress_.stored.position.lsn;
  bool checkpoint = state_.capture->revision != checkpoint_revision_ || (stored_lsn < wanted_lsn_ && state_.position.lsn >= wanted_lsn_);
  if (state_.position.lsn >= wanted_lsn_) wanted_lsn_ = 0;
  if (context_.monotonic_ns() >= next_idle_ns_) {
    next_idle_ns_ = deadline_after(context_, config_.idle_interval);
    checkpoint = checkpoint || state_.position > progress_.stored.position;
    lag_bytes_ = std::max(slot_.wal_end(), stored_lsn) - stored_lsn;
    check_catalog();
  } else if ((tracker_.wants_check() || snapshots_.wants_check()) && context_.monotonic_ns() >= checked_at_ns_ + kCheckSpacingNs) {
    check_catalog();
  }
  if (checkpoint || state_.capture->revision != checkpoint_revision_) progress_.outbox.checkpoint(state_);
  checkpoint_revision_ = state_.capture->revision;
  show_status();
}

void CaptureSession::check_catalog() {
  snapshots_.checked();
  tracker_.check();
  checked_at_ns_ = context_.monotonic_ns();
  shown_revisions_ = {};
}

void CaptureSession::read_stream(const PollRequest& request) {
  cdc::Outbox<CdcState>& outbox = progress_.outbox;
  const std::uint64_t backlog_deadline = deadline_after(context_, kBacklogWait);
  const std::uint64_t gather_deadline = deadline_after(context_, kGatherWait);
  // Skipped changes never fill a batch.
  while (!outbox.fills(request) && !progress_.finished && context_.monotonic_ns() < backlog_deadline) {
    context_.throw_if_cancelled();
    if (reader_.between_transactions() && work_between_transactions()) {
      stream_share_ = kStreamShareMessages;
      continue;
    }
    const bool has_news =
        !outbox.empty() || state_.capture->revision != checkpoint_revision_ || (wanted_lsn_ != 0 && state_.position.lsn >= wanted_lsn_);
    std::uint64_t deadline = has_news ? 0 : request.wait_until_ns;
    // More is certain to follow during the initial backlog, so wait for a full batch.
    if (state_.position.lsn < backlog_end_ && !outbox.in_flight()) deadline = backlog_deadline;
    const bool behind = state_.position.lsn < awaited_lsn();
    std::uint64_t wake = stream_share_ > 0 ? 0 : deadline;
    if (snapshots_.active() || snapshots_.waits_for_writers() || behind)
      wake = std::min(wake, deadline_after(context_, snapshots_.is_busy() ? kSnapshotPollInterval : kHurryInterval));
    if (reader_.between_transactions() && snapshots_.pauses_stream()) {
      context_.wait_until_ns(wake);
    } else if (const auto bytes = stream_->read(wake, gather_deadline)) {
      pgoutput::Message message = pgoutput::decode(*bytes);
      std::visit(reader_, message);
      if (stream_share_ > 0) --stream_share_;
      continue;
    } else if (behind) {
      hurry_stream();
    }
    if (std::exchange(stream_share_, 0) == 0 && context_.monotonic_ns() >= deadline) break;
  }
  // The reader threads do not wake the host.
  if (snapshots_.active()) context_.wake();
}

bool CaptureSession::work_between_transactions() {
  // Events of an earlier connection can lie anywhere in the backlog, and sinks skip an event that does not follow them.
  if (state_.position.lsn < backlog_end_) return false;
  progress_.caught_up = true;
  tracker_.advance();
  if (tracker_.take_stream_restart()) restart_stream();
  if (is_one_off_ && step_one_off()) return true;
  return stream_share_ == 0 && snapshots_.step(progress_.stored.capture->revision);
}

// A one-off job ends at the position that the server has when the snapshots end. Returns true if it has chosen or reached that position.
bool CaptureSession::step_one_off() {
  if (tracker_.compared_lsn() < end_lsn_ || snapshots_.has_work()) return false;
  if (end_lsn_ == 0) {
    check_catalog();
    end_lsn_ = tracker_.latest().visibility.horizon();
    return true;
  }
  progress_.finished = true;
  progress_.outbox.checkpoint(state_);
  checkpoint_revision_ = state_.capture->revision;
  shown_revisions_ = {};
  show_status();
  return true;
}

std::uint64_t CaptureSession::awaited_lsn() const {
  return std::max({tracker_.awaited_lsn(), snapshots_.awaited_lsn(), wanted_lsn_});
}

void CaptureSession::hurry_stream() {
  if (context_.monotonic_ns() < next_hurry_ns_) return;
  const std::uint64_t needed = awaited_lsn();
  // The server can take seconds to flush or decode its WAL.
  hurry_interval_ = std::exchange(hurried_lsn_, needed) == needed ? std::min(kHurryIntervalMax, hurry_interval_ * 5 / 4) : kHurryInterval;
  next_hurry_ns_ = deadline_after(context_, hurry_interval_);
  stream_->request_position();
  // The stream has only flushed WAL. An idle server flushes the rest after a commit, even an empty one.
  if (needed <= flushed_for_lsn_) return;
  flushed_for_lsn_ = needed;
  if (slot_.wal_end() >= needed) return;
  sql_.query("SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_xact_id() END");
}

std::uint64_t CaptureSession::catch_up() {
  if (context_.monotonic_ns() >= checked_at_ns_ + kCheckSpacingNs) check_catalog();
  const std::uint64_t lsn = Visibility::now(sql_, slot_.standby()).horizon();
  if (wanted_lsn_ == 0 && progress_.stored.position.lsn < lsn) wanted_lsn_ = lsn;
  show_status();
  return lsn;
}

std::uint64_t CaptureSession::compared_lsn() const {
  return progress_.stored.capture && progress_.stored.capture->revision == state_.capture->revision ? tracker_.compared_lsn() : 0;
}

void CaptureSession::on_stored() {
  if (stream_) stream_->confirm(progress_.stored.position.lsn);
  show_status();
}

void CaptureSession::show_status() {
  const std::pair revisions(state_.capture->revision, progress_.stored.capture ? progress_.stored.capture->revision : 0);
  const bool due = context_.monotonic_ns() >= next_status_ns_;
  if (!due && revisions == shown_revisions_) return;
  const bool only_lags = std::exchange(shown_revisions_, revisions) == revisions && snapshots_.is_idle();
  if (due) {
    next_status_ns_ = deadline_after(context_, kStatusInterval);
    std::map<Oid, std::int64_t> changed = std::exchange(lags_ms_, reader_.take_lags());
    for (auto& [oid, lag_ms] : changed) lag_ms = 0;
    for (const auto& [oid, lag_ms] : lags_ms_) changed[oid] = lag_ms;
    if (only_lags) return status_.show_lags(tracker_.latest(), changed);
  }
  status_.show(
      {.observation = tracker_.latest(), .state = state_, .stored = progress_.stored, .snapshots = &snapshots_, .lags_ms = lags_ms_});
}

}  // namespace sluice::postgres
