// SPDX-License-Identifier: Apache-2.0
#include "session.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "connectors/lib/cdc/snapshot_reason.hpp"
#include "connectors/lib/net/waiting.hpp"
#include "status.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr Duration kFillTimeMax{500};
constexpr Duration kListingSpacing{100};
constexpr Duration kStatusInterval{1'000};
constexpr unsigned kEventsPerClockRead = 64;

// Debezium also takes a snapshot when it starts over, as it does under a new prefix.
TableTracker::Cause cause_of_new_start(const Settings& settings) {
  return settings.debezium.drop_in && settings.snapshot ? TableTracker::Cause::kRequest : TableTracker::Cause::kMigration;
}

}  // namespace

Session::Session(const Settings& settings, const Context& context, Progress& progress, cdc::StatusBoard& board)
    : settings_(settings), context_(context), progress_(progress), board_(board) {
  if (starts_over()) {
    first_position_ = first_position(server_, settings.start_position);
  } else {
    check_history(server_, *state_.position, state_.capture->server);
  }
}

bool Session::starts_over() const {
  return !state_.capture || state_.capture->configured_generation != settings_.generation;
}

void Session::inspect() {
  definitions_.list();
  CaptureStatus status = CaptureStatus::of(parts_, nullptr, {});
  status.add(advice_on(server_));
  if (!state_.capture && !status.tables.empty() &&
      std::ranges::all_of(status.tables, [](const auto& table) { return table.second.state == "held"; })) {
    const TableStatus& first = status.tables.begin()->second;
    throw ConnectorError("mysql.setup", first.text, {.hint = first.hint});
  }
  board_.show(std::move(status.conditions), std::move(status.tables));
}

void Session::check_server() {
  advice_ = advice_on(server_);
  // A dump goes on waiting in the deleted file.
  if (reader_ && server_.log_end() < reader_->location()) throw ConnectorError("mysql.connection", "the server's binary log was reset");
  if (state_.position->offset == 0 || !server_.has_gtids()) return logged_gtids_.reset();
  if (logged_gtids_) return;
  GtidSet gtids = server_.visible_gtids();
  logged_gtids_.emplace(server_.log_end(), std::move(gtids));
}

// Replaces a file position once the server has GTIDs. The position already has those of the transactions that were read.
void Session::adopt_gtids(Location location) {
  if (!logged_gtids_ || location < logged_gtids_->first) return;
  auto position = std::make_shared<Position>(*state_.position);
  position->gtids.add(logged_gtids_->second);
  position->offset = 0;
  logged_gtids_.reset();
  context_.log(LogLevel::kInfo, fmt::format("the position is now the GTID set \"{}\"", position->gtids.text()));
  state_.position = std::move(position);
  progress_.checkpoint(/*force=*/true);
}

// Commit positions start at the time in microseconds, so a table's version grows even if the state is lost.
void Session::start_over() {
  if (state_.index != 0) events_.resume_transaction();
  const std::int64_t commit = std::max(context_.wall_us() / 2 * 2, state_.position ? state_.position->commit + 2 : 2);
  events_.commit({.commit = commit});
  first_position_.commit = commit;
  state_.position = std::make_shared<Position>(first_position_);
  state_.index = 0;
  std::random_device entropy;
  Capture& capture = state_.edit();
  capture.configured_generation = settings_.generation;
  capture.generation = fmt::format("{:08x}{:08x}", entropy(), entropy());
  if (capture.origin.empty()) capture.origin = capture.generation;
  capture.server = server_.name();
  capture.fork = 0;
  capture.prepared.clear();
  cdc::resolve_notice(context_, cdc::Notice::kUnlogged);
  tracker_.reread_all("`generation` changed", cause_of_new_start(settings_));
}

// After a crash, the log can have events past the stored position. The new server may give their numbers to other transactions.
void Session::follow_failover() {
  context_.log(LogLevel::kInfo, fmt::format("continuing on server {} after server {}", server_.name(), state_.capture->server));
  auto position = std::make_shared<Position>(*state_.position);
  position->last = {};
  state_.edit().server = server_.name();
  state_.edit().fork = position->commit + (state_.index == 0 ? 2 : 3);
  state_.position = std::move(position);
  if (settings_.is_debezium() && !progress_.caught_up) cdc::raise_notice(context_, cdc::Notice::kFailover);
  const auto capture = state_.capture;
  for (const auto& [name, table] : capture->tables) {
    state_.update(name, [](TableState& t) {
      t.announces = true;
      t.created = 0;
    });
  }
}

void Session::start() {
  if (starts_over()) start_over();
  if (state_.capture->server != server_.name()) follow_failover();
  if (state_.position->offset == 0 && !server_.has_gtids()) {
    auto position = std::make_shared<Position>(*state_.position);
    position->offset = position->last.offset;
    state_.position = std::move(position);
  }
  const auto routing = static_cast<std::int64_t>(settings_.routing());
  if (std::exchange(state_.edit().routing, routing) != routing)
    tracker_.reread_all("the settings of its topic changed", cause_of_new_start(settings_));
  // The epoch must be stored before any event carries it. A deposed instance cannot store state, so its snapshot events never follow its
  // successor's.
  ++state_.edit().epoch;
  backlog_end_ = server_.log_end();
  check_server();
  context_.resolve_condition("mysql.unlogged_unchecked", "restart");  // of earlier releases
  tracker_.start();
  reader_.emplace(parts_, tracker_, rows_, events_);
  if (std::exchange(progress_.reads_again, false)) {
    const auto capture = state_.capture;
    for (const auto& [name, table] : capture->tables) {
      if (table->step == Step::kStreaming) tracker_.reread(name, cdc::kRequestedReason, TableTracker::Cause::kRequest);
    }
  }
  const Position& position = *state_.position;
  context_.log(LogLevel::kInfo,
               fmt::format("streaming the binary log after \"{}\"",
                           position.offset == 0 ? position.gtids.text() : fmt::format("{}:{}", position.last.file, position.offset)));
  next_idle_ns_ = net::deadline_after(context_, settings_.idle_interval);
  progress_.checkpoint();
  show_status();
}

void Session::fill(const PollRequest& request, bool takes_blocks) {
  events_.begin_poll(request, takes_blocks);
  tracker_.begin_poll();
  const cdc::Outbox<State>& outbox = progress_.outbox;
  // Skipped changes never fill a batch.
  const std::uint64_t deadline = net::deadline_after(context_, kFillTimeMax);
  for (unsigned events = 0; !outbox.fills(request) && !progress_.finished;) {
    context_.throw_if_cancelled();
    if (reader_->location() >= backlog_end_) reader_->abandon_interrupted();
    const bool worked = reader_->between_transactions() && work_between_transactions();
    const bool moved = worked || reader_->step();
    if (moved && !worked && ++events % kEventsPerClockRead != 0) continue;
    if (context_.monotonic_ns() >= deadline) {
      context_.wake();
      break;
    }
    if (moved) continue;
    // More is certain to follow during the initial backlog, so wait for a full batch.
    const bool in_backlog = reader_->location() < backlog_end_ && !outbox.in_flight();
    if (!in_backlog && (!outbox.empty() || context_.monotonic_ns() >= request.wait_until_ns)) break;
    reader_->wait(in_backlog ? deadline : std::min({deadline, request.wait_until_ns, snapshots_.resumes_at_ns()}));
  }
  const bool is_due = !progress_.finished && context_.monotonic_ns() >= next_idle_ns_;
  if (is_due) {
    server_.check_settings();
    check_server();
    check_catalog();
    snapshots_.repeat_cascaded();
    next_idle_ns_ = net::deadline_after(context_, settings_.idle_interval);
  }
  progress_.checkpoint(/*force=*/is_due && state_.position != progress_.stored.position);
  show_status();
}

bool Session::work_between_transactions() {
  // Events of an earlier connection can lie anywhere in the backlog, and sinks skip an event that does not follow them.
  const Location location = reader_->location();
  if (location < backlog_end_) return false;
  progress_.caught_up = true;
  adopt_gtids(location);
  tracker_.advance(location);
  const bool caught_up = wanted_ && location >= wanted_->first && definitions_.settled();
  if (caught_up) state_.confirmed = std::exchange(wanted_, std::nullopt)->second;
  const bool worked = (is_one_off_ && step_one_off(location)) || snapshots_.step(location);
  progress_.checkpoint(/*force=*/caught_up || progress_.finished);
  return worked;
}

// A one-off job ends at the position that the server has when the snapshots end. Returns true if it has come a step closer to its end.
bool Session::step_one_off(Location location) {
  if ((end_ && location < *end_) || !definitions_.settled() || has_snapshot_work(parts_, snapshots_)) return false;
  if (!end_) {
    definitions_.list();
    end_ = server_.log_end();
  } else if (!std::exchange(has_repeated_cascaded_, true)) {
    // Only once, because a busy table has new cascades after every read.
    snapshots_.repeat_cascaded(/*at_once=*/true);
  } else {
    check_server();
    progress_.finished = true;
    next_status_ns_ = 0;
  }
  return true;
}

void Session::check_catalog() {
  if (context_.monotonic_ns() < next_listing_ns_) return definitions_.refresh();
  definitions_.list();
  next_listing_ns_ = net::deadline_after(context_, kListingSpacing);
}

// Places in the log mean nothing after a failover, so the number is a time.
std::int64_t Session::catch_up() {
  const std::int64_t now = std::max(context_.wall_us(), (wanted_ ? wanted_->second : state_.confirmed) + 1);
  if (!wanted_) wanted_.emplace(server_.log_end(), now);
  return now;
}

void Session::show_status() {
  const std::uint64_t revisions =
      state_.capture->revision + definitions_.revision() + (progress_.stored.capture ? progress_.stored.capture->revision : 0);
  const bool is_due = context_.monotonic_ns() >= next_status_ns_;
  if (std::exchange(shown_revisions_, revisions) == revisions && !is_due) return;
  if (is_due) {
    next_status_ns_ = net::deadline_after(context_, kStatusInterval);
    lags_ms_ = rows_.take_lags();
  }
  CaptureStatus status = CaptureStatus::of(parts_, &snapshots_, lags_ms_);
  status.add(advice_);
  board_.show(std::move(status.conditions), std::move(status.tables));
}

}  // namespace sluice::mysql_cdc
