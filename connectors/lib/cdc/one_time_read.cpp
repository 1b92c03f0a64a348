// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/one_time_read.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/cdc/one_time_codes.hpp"
#include "connectors/lib/cdc/query_settings.hpp"
#include "connectors/lib/cdc/value_form.hpp"

namespace sluice::cdc {
namespace {

constexpr std::uint64_t kFillNsMax = 200'000'000;
constexpr std::uint64_t kStatusSpacingNs = 200'000'000;
constexpr std::int64_t kRowsPerStep = 64;
constexpr std::size_t kBytesPerStep = 256U << 10U;
constexpr int kFailuresBeforeHold = 3;
constexpr std::int64_t kRestartsMax = 5;  // in a row, after errors
constexpr std::string_view kReadAgain = "run the job again, or restart the connector";

}  // namespace

OneTimeRead::OneTimeRead(const CaptureSettings& settings, Context& context, Database database)
    : settings_(settings),
      context_(context),
      database_(std::move(database)),
      emitter_(settings, context,
               {.invalid_text_code = invalid_text_code_.c_str(),
                .large_event_code = large_event_code_.c_str(),
                .checks_text = true,
                .enqueue = [this](Event&& event) { enqueue(std::move(event)); }}) {}

void OneTimeRead::open(std::optional<std::string_view> state) {
  context_.set_finished(false);
  if (state) {
    std::optional<OneTimeState> stored = OneTimeState::decode(*state);
    if (!stored) {
      throw FatalError(database_.code_prefix + ".state", "`snapshot_only` would discard the stored position of a change capture",
                       {.hint = "Remove `snapshot_only`, or give the connector a new `key`."});
    }
    restore(*std::move(stored));
  }
  inspect();
}

// The host stores the state atomically with the records of the connector's own topic, but after those of other topics.
void OneTimeRead::restore(OneTimeState stored) {
  if (!std::exchange(stored.at_rest, false) && !settings_.whole_transactions) stored.cursor.reset();
  if (!stored.cursor) stored.rows = 0;
  state_ = stored_ = std::move(stored);
}

void OneTimeRead::inspect() {
  std::unique_ptr<SnapshotView> view = database_.connect();
  listing_ = view->list();
  const auto& tables = listing_.tables;
  if (state_.job->tables.empty() && !tables.empty() &&
      std::ranges::all_of(tables, [](const auto& table) { return !table.problem.code.empty(); }))
    throw ConnectorError(database_.code_prefix + ".setup", tables.front().problem.text, {.hint = tables.front().problem.hint});
  checked_.keep(std::move(view));
  show_status();
}

bool OneTimeRead::is_due(const SnapshotView::Table& table) const {
  return !table.problem && !held_.contains(table.id) && !state_.is_done(table.id);
}

void OneTimeRead::connect() {
  if (gives_up_) {
    throw FatalError(
        kSnapshotInterrupted,
        fmt::format("the read has lost its snapshot {} times, and starts over each time{}", kRestartsMax + 1, last_failure_),
        {.hint = fmt::format("Fix the cause. Then {}. Without `snapshot_only`, a read continues after a failure.", kReadAgain)});
  }
  std::unique_ptr<SnapshotView> view = checked_.take();
  if (!view) {
    view = database_.connect();
    listing_ = view->list();
  }
  if (listing_.scope != state_.job->scope) {
    if (!state_.job->tables.empty()) context_.log(LogLevel::kWarn, "the database or the topics have changed, so every table is read again");
    std::random_device entropy;
    state_ = {};
    state_.set({.scope = listing_.scope, .generation = fmt::format("{:08x}{:08x}", entropy(), entropy())});
  }
  std::set<std::string> ids;
  for (const SnapshotView::Table& table : listing_.tables) {
    // A migration's lock can make a table look unreadable for a moment.
    if (!held_.contains(table.id) && !state_.is_done(table.id)) ids.insert(table.id);
  }
  has_read_all_ = ids.empty();
  if (has_read_all_) return note_end();
  // A read that starts over needs its done tables again.
  for (const auto& [id, table] : state_.job->tables) {
    if (can_start_over() && state_.has_partial_read() && table.done && !table.is_settled) ids.insert(id);
  }
  listing_ = view->begin(ids);
  const std::string interrupted = state_.job->current;
  if (std::ranges::any_of(listing_.tables, [this](const auto& table) { return is_due(table); }) && !adopt_snapshot()) return;
  view_ = std::move(view);
  for (std::size_t i = 0; i < listing_.tables.size(); ++i) {
    if (is_due(listing_.tables[i])) due_.insert(listing_.tables[i].id == interrupted ? due_.begin() : due_.end(), i);
  }
  view_->expect(due_);
  if (!state_.job->tables.empty() && !due_.empty())
    context_.log(LogLevel::kInfo, fmt::format("tables to read in a new snapshot: {}", due_.size()));
  OneTimeState::Job job = *state_.job;
  job.commit = std::max(job.commit + 2, listing_.position);
  state_.set(std::move(job));
  index_ = 0;
  // Sinks skip an event whose position they have seen, so no later snapshot may get this one.
  outbox_.checkpoint(state_);
  outbox_.barrier();
}

bool OneTimeRead::adopt_snapshot() {
  if (state_.job->is_finished) state_.settle();
  const bool is_same = !listing_.snapshot.empty() && listing_.snapshot == state_.job->snapshot;
  const bool starts_over = !is_same && can_start_over() && state_.has_partial_read();
  gives_up_ = starts_over && state_.job->failures > kRestartsMax;
  if (starts_over && !gives_up_) state_.start_over();
  OneTimeState::Job job = *state_.job;
  // The next start of a read that gives up gets as many attempts.
  if (is_same || gives_up_) job.failures = 0;
  if (!is_same && !gives_up_) {
    job.snapshot = listing_.snapshot;
    job.is_mixed = state_.has_partial_read() || std::ranges::any_of(job.tables, [](const auto& entry) { return entry.second.done; });
    job.has_continued = job.is_mixed && (job.has_continued || state_.has_partial_read());
  }
  state_.set(std::move(job));
  outbox_.checkpoint(state_);
  return !gives_up_;
}

void OneTimeRead::note_end() {
  if (!state_.has_partial_read() || !std::ranges::all_of(listing_.tables, [this](const auto& table) { return state_.is_done(table.id); }))
    return;
  OneTimeState::Job job = *state_.job;
  job.is_finished = true;
  job.failures = 0;
  state_.set(std::move(job));
  outbox_.checkpoint(state_);
}

// The count is stored, because the host replaces an instance that fails twice in a row.
void OneTimeRead::note_failure(const std::exception& error) {
  if (!view_ || !can_start_over() || !state_.has_partial_read() || dynamic_cast<const CancelledError*>(&error) != nullptr) return;
  last_failure_ =
      fmt::format("; the last error was in table {}: {}", due_.empty() ? "" : listing_.tables[due_.front()].label, error.what());
  OneTimeState::Job job = *state_.job;
  ++job.failures;
  state_.set(std::move(job));
  outbox_.checkpoint(state_);
}

void OneTimeRead::disconnect() {
  read_.reset();
  due_.clear();
  view_.reset();
  checked_.reset();
}

void OneTimeRead::poll(const PollRequest& request, SourceWriter& writer) {
  if (request.draining) {
    disconnect();
    if (!state_.job->generation.empty()) outbox_.drain(state_, writer);
    return;
  }
  try {
    if (!view_ && !has_read_all_ && outbox_.empty()) connect();
    emitter_.begin_poll(request, writer.takes_blocks());
    if (view_) fill(request);
    emitter_.end_block();
  } catch (const std::exception& error) {
    emitter_.end_block();
    note_failure(error);
    disconnect();
    show_status();
    throw;
  }
  const bool finishes = has_read_all_ && outbox_.empty() && !is_finished_;
  if (finishes || (!is_finished_ && context_.monotonic_ns() >= next_status_ns_)) show_status();
  if (finishes) {
    is_finished_ = true;
    context_.set_finished(true);
  }
  outbox_.send(writer);
}

void OneTimeRead::fill(const PollRequest& request) {
  if (!outbox_.has_unsent() && throttle_.next_read_ns() > context_.monotonic_ns())
    context_.wait_until_ns(std::min(throttle_.next_read_ns(), request.wait_until_ns));
  const std::uint64_t deadline = context_.monotonic_ns() + kFillNsMax;
  while (!due_.empty() && !outbox_.fills(request)) {
    const std::uint64_t now = context_.monotonic_ns();
    if (now < throttle_.next_read_ns()) return;
    if (now >= deadline) return context_.wake();
    step();
  }
  has_read_all_ = due_.empty();
  if (has_read_all_) disconnect();
}

void OneTimeRead::step() {
  try {
    read_ ? send_rows() : start_table(due_.front());
  } catch (const RecordError& error) {
    emitter_.end_block();
    fail_table(error.outcome());
  } catch (const ConnectorError& error) {
    emitter_.end_block();
    context_.throw_if_cancelled();
    if (++failures_[listing_.tables[due_.front()].id] >= kFailuresBeforeHold) fail_table(error.outcome());
    throw;
  }
}

void OneTimeRead::start_table(std::size_t index) {
  const SnapshotView::Table& table = listing_.tables[index];
  const std::int64_t time_us = context_.wall_us();
  OneTimeState::Job job = *state_.job;
  SnapshotView::Layout layout = view_->select(index, job.commit, time_us);
  const auto signature = static_cast<std::int64_t>(Fingerprint()
                                                       .add(layout.info.id)
                                                       .add(layout.rows.header(/*full_schema=*/false))
                                                       .add(static_cast<std::int64_t>(layout.order))
                                                       .value());
  const bool continues = state_.cursor && job.current == table.id && job.signature == signature && !layout.key.empty();
  view_->allow_typed_cells(emitter_.prefers_typed_cells());
  view_->open(continues ? *state_.cursor : SnapshotView::Key());
  context_.log(LogLevel::kInfo, fmt::format("reading the snapshot of {}{}", table.id,
                                            continues ? fmt::format(", resuming after {} rows", state_.rows) : ""));
  const bool reload = job.tables[table.id].reload || settings_.snapshot_as_reload;
  if (!continues) {
    job.current = table.id;
    job.version = job.commit;
    job.signature = signature;
    state_ = {};
    state_.set(std::move(job));
  }
  const auto refuse = [this, id = table.id, label = table.label](std::string code, std::string_view cause, std::string_view cure) {
    held_.try_emplace(id, Problem{std::move(code), fmt::format("copies of table {} are incomplete: {}", label, cause),
                                  fmt::format("{} Then {}.", cure, kReadAgain)});
    state_.cursor.reset();
  };
  read_ = Read{.table = index,
               .events = {.rows = std::move(layout.rows), .topic = std::move(layout.topic), .label = table.label, .on_refusal = refuse},
               .source = std::move(layout.source),
               .key = std::move(layout.key),
               .time_us = time_us};
  layout.info.version = state_.job->version;
  if (layout.info.origin.empty()) layout.info.origin = state_.job->generation;
  emitter_.describe(read_->events,
                    {.info = std::move(layout.info),
                     .snapshot = {.reading = true, .reload = reload, .marks_end = settings_.emits_markers(), .lacks_rows = true},
                     .generation = state_.job->generation});
  if (!continues && settings_.emits_truncates())
    emitter_.truncate(read_->events, next_change('t', nullptr), {.begins_snapshot = true, .captured_tables = listing_.tables.size()});
}

Change OneTimeRead::next_change(char op, const Tuple* row) {
  return {.op = op,
          .rows = {.after = row},
          .is_snapshot = true,
          .commit = state_.job->commit,
          .index = ++index_,
          .time_us = read_->time_us,
          .source = read_->source};
}

void OneTimeRead::send_rows() {
  const std::int64_t limit = throttle_.limit(kRowsPerStep);
  Tuple row;
  std::int64_t count = 0;
  bool continues = true;
  for (std::size_t bytes = 0; continues && count < limit && bytes < kBytesPerStep; ++count) {
    if (!view_->next(row)) {
      finish_table();
      break;
    }
    for (const Cell& cell : row) bytes += cell.text.size();
    continues = send_row(row);
  }
  throttle_.count(count, context_.monotonic_ns());
}

bool OneTimeRead::send_row(const Tuple& row) {
  const Change change = next_change('r', &row);
  if (!emitter_.extend_block(row) && !emitter_.begin_block(read_->events, change)) {
    send_record(change);
    return true;
  }
  for (const std::size_t column : read_->key) {
    block_keys_.bounds.push_back(block_keys_.text.append(row[column].text).size());
    block_keys_.encodings.push_back(row[column].encoding);
  }
  if (emitter_.block_has_space()) return true;
  emitter_.end_block();
  return false;
}

void OneTimeRead::send_record(const Change& change) {
  emitter_.row(read_->events, change);
  ++state_.rows;
  if (keep_progress()) {
    auto key = std::make_shared<SnapshotView::Key>();
    std::string buffer;
    for (const std::size_t column : read_->key) key->emplace_back(database_text((*change.rows.after)[column], buffer));
    state_.cursor = std::move(key);
  }
  // Only the last part of a split event gets the new state.
  outbox_.checkpoint(state_);
}

void OneTimeRead::enqueue(Event&& event) {
  if (event.block_rows == 0) return outbox_.push(std::move(event), state_);
  const std::size_t width = keep_progress() ? read_->key.size() : 0;
  auto state_after = [before = state_, keys = std::exchange(block_keys_, {}), width](std::uint32_t rows) {
    OneTimeState state = before;
    state.rows += rows;
    if (width == 0) return state;
    auto key = std::make_shared<SnapshotView::Key>();
    std::string buffer;
    for (std::size_t i = (rows - 1) * width; i < rows * width; ++i) {
      const std::string_view value = std::string_view(keys.text).substr(keys.bounds[i], keys.bounds[i + 1] - keys.bounds[i]);
      key->emplace_back(keys.encodings[i] == blocks::Encoding::kText ? value : blocks::postgres_text(keys.encodings[i], value, buffer));
    }
    state.cursor = std::move(key);
    return state;
  };
  state_ = state_after(event.block_rows);
  outbox_.push(std::move(event), state_, std::move(state_after));
}

bool OneTimeRead::keep_progress() {
  const std::string& id = listing_.tables[read_->table].id;
  if (read_->key.empty() || held_.contains(id)) return false;
  failures_.erase(id);
  return true;
}

void OneTimeRead::finish_table() {
  emitter_.end_block();
  const std::string& id = listing_.tables[read_->table].id;
  context_.log(LogLevel::kInfo, fmt::format("the snapshot of {} is complete: {} rows", id, state_.rows));
  if (settings_.emits_markers())
    emitter_.marker(read_->events, {.kind = Marker::Kind::kEnd, .commit = state_.job->commit, .index = ++index_}, read_->time_us);
  if (!held_.contains(id)) {
    OneTimeState::Job job = *state_.job;
    job.tables[id].rows = state_.rows;
    job.tables[id].done = true;
    state_.set(std::move(job));
  }
  leave_table();
}

void OneTimeRead::fail_table(const Outcome& error) {
  const SnapshotView::Table& table = listing_.tables[due_.front()];
  held_.try_emplace(table.id, Problem{database_.code_prefix + ".snapshot", fmt::format("cannot read table {}: {}", table.label, error.text),
                                      error.hint == kQueryHint
                                          ? error.hint
                                          : fmt::format("Fix the cause or add the table to `exclude_tables`. Then {}.", kReadAgain)});
  leave_table();
}

void OneTimeRead::leave_table() {
  state_.cursor.reset();
  state_.rows = 0;
  outbox_.checkpoint(state_);
  read_.reset();
  due_.pop_front();
  if (due_.empty()) note_end();
}

void OneTimeRead::on_result(BatchResult result) {
  context_.wake();
  if (std::optional<OneTimeState> stored = outbox_.settle(result)) {
    stored_ = *std::move(stored);
    return;
  }
  // The log may have the records of a batch that was not acknowledged.
  disconnect();
  outbox_ = {};
  has_read_all_ = false;
  restore(stored_);
}

std::string OneTimeRead::act(const ActionRequest& request) {
  if (request.name != "snapshot") {
    throw RecordError(database_.dialect.code, "the connector has `snapshot_only` set, so it does not follow its tables' changes",
                      {.hint = "Remove `snapshot_only` to keep a mirror."});
  }
  std::vector<SnapshotRequest::Table> listed;
  listed.reserve(listing_.tables.size());
  for (const SnapshotView::Table& table : listing_.tables) listed.push_back({table.label, table.container, table.name});
  JsonDocument arguments;
  const std::vector<std::size_t> selected = SnapshotRequest(database_.dialect, arguments.parse(request.arguments)).select(listed);
  // The rows must not be older than the request.
  disconnect();
  OneTimeState::Job job = *state_.job;
  std::vector<std::string> labels;
  for (const std::size_t index : selected) {
    const SnapshotView::Table& table = listing_.tables[index];
    if (state_.is_done(table.id)) job.tables[table.id] = {.reload = true};
    if (job.current == table.id) state_.cursor.reset();
    held_.erase(table.id);
    failures_.erase(table.id);
    labels.push_back(table.label);
  }
  state_.set(std::move(job));
  outbox_.checkpoint(state_);
  has_read_all_ = is_finished_ = false;
  context_.set_finished(false);
  show_status();
  context_.wake();
  return snapshot_response(labels);
}

void OneTimeRead::add_snapshot_conditions(StatusBoard::Conditions& conditions) const {
  if (state_.job->restarts > 0) {
    add_condition(
        conditions, "",
        {kSnapshotRestarted, "the read lost its snapshot and started over, so a sink that ignores truncate events has rows twice"},
        Severity::kInfo);
  }
  if (!state_.job->is_mixed || !database_.has_snapshots) return;
  // A table that was added or requested after a finished read is no fault.
  add_condition(conditions, "",
                {kSnapshotMixed, "the tables were read in more than one snapshot, so they may show different moments",
                 "To get one moment, request a snapshot of all tables."},
                state_.job->has_continued ? Severity::kWarning : Severity::kInfo);
}

void OneTimeRead::show_status() {
  next_status_ns_ = context_.monotonic_ns() + kStatusSpacingNs;
  const OneTimeState::Job& job = *state_.job;
  StatusBoard::Conditions conditions = listing_.conditions;
  add_snapshot_conditions(conditions);
  StatusBoard::Tables tables;
  std::set<std::string> unlisted;
  for (const auto& [id, table] : job.tables) {
    if (!table.done) unlisted.insert(id);
  }
  for (const SnapshotView::Table& table : listing_.tables) {
    unlisted.erase(table.id);
    TableStatus& shown = tables[table.label] = {.name = table.label};
    const auto held = held_.find(table.id);
    if (job.scope == listing_.scope && state_.is_done(table.id)) {
      // A table is done only once the log has its last rows.
      const bool is_stored =
          stored_.is_done(table.id) && stored_.job->generation == job.generation && stored_.job->restarts == job.restarts;
      shown.state = is_stored ? "done" : "snapshot";
      shown.rows_done = shown.rows_total = job.tables.at(table.id).rows;
    } else if (const Problem& problem = held != held_.end() ? held->second : table.problem) {
      add_condition(conditions, table.label, problem, Severity::kError);
      show_held(shown, problem);
    } else {
      const bool is_running = job.current == table.id && (read_ || state_.cursor);
      show_snapshot(shown, is_running, is_running ? state_.rows : 0, table.rows_estimate, "");
    }
  }
  for (const std::string& id : unlisted) {
    add_condition(conditions, id,
                  {database_.code_prefix + ".snapshot",
                   fmt::format("copies of table {} are incomplete: it was dropped, renamed or excluded before the read had ended", id),
                   "Remove its rows from the destination."},
                  Severity::kWarning);
  }
  board_.show(std::move(conditions), std::move(tables));
}

}  // namespace sluice::cdc
