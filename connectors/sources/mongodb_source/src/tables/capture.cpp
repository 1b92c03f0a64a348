// SPDX-License-Identifier: Apache-2.0
#include "capture.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/cdc/actions.hpp"
#include "connectors/lib/cdc/one_time_state.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr Duration kIdleStreamWait{250};
constexpr Duration kBusyStreamWait{1};
constexpr Duration kAwaitedStreamWait{20};
constexpr std::uint32_t kBatchEventsMax = 4000;
constexpr std::uint64_t kFillNsMax = 200'000'000;
constexpr std::uint64_t kStatusSpacingNs = 1'000'000'000;
constexpr std::uint64_t kCheckpointSpacingNs = 5'000'000'000;
constexpr std::uint64_t kListingSpacingNs = 10'000'000'000;

CaptureState starting_state(const Settings& settings, const Context& context, const DocumentRows& rows,
                            std::optional<std::string_view> stored) {
  CaptureState state = stored && !cdc::OneTimeState::decode(*stored) ? CaptureState::decode(*stored) : CaptureState();
  const std::string database = mirrored_database(settings);
  if (state.layout == rows.layout() && state.position_name == settings.position_name) return state;
  if (!state.generation.empty()) context.log(LogLevel::kInfo, "the settings have changed, so every collection is read again");
  if (state.database != database) state = {};
  if (state.generation.empty()) state.generation = fmt::format("{:016x}", context.random());
  state.layout = rows.layout();
  state.position_name = settings.position_name;
  state.database = database;
  state.token.clear();
  state.landmarks = {};
  state.reading.clear();
  state.edit_tables([](CaptureState::Tables& tables) {
    for (auto& [name, table] : tables) table.phase = CaptureState::Table::Phase::kIncomplete;
  });
  return state;
}

// A server before MongoDB 6.0 gives only the second.
std::int64_t wall_us_of(const BsonValue& event) {
  const BsonValue wall = event["wallTime"];
  return wall.exists() ? wall.number() * 1000 : std::int64_t{seconds_of(event["clusterTime"].number())} * 1'000'000;
}

bool is_streaming(const CaptureState& state, const std::string& name, const std::string& id) {
  const auto found = state.tables().find(name);
  return found != state.tables().end() && found->second.id == id && found->second.phase == CaptureState::Table::Phase::kStreaming;
}

}  // namespace

Capture::Capture(const Settings& settings, const cdc::CaptureSettings& emitter_settings, Context& context, DocumentRows& rows,
                 std::optional<std::string_view> state)
    : settings_(settings), context_(context), events_(emitter_settings, context, rows, starting_state(settings, context, rows, state)) {}

void Capture::open() {
  context_.set_finished(false);
  with_server([] {});
}

void Capture::with_server(const std::function<void()>& work) {
  context_.throw_if_cancelled();
  try {
    if (!database_) connect();
    work();
  } catch (...) {
    batch_.reset();
    lookups_.clear();
    stream_.reset();
    database_.reset();
    throw;
  }
}

// The token precedes the list of collections and the snapshots, so the stream has every change that they miss.
void Capture::connect() {
  database_.emplace(settings_, context_);
  const std::optional<std::string> loss = database_->history().find_loss(events_.state().landmarks, events_.state().token);
  const std::string token = loss ? "" : events_.state().token;
  stream_.emplace(database_->watch(token));
  // A snapshot from a lagging secondary would undo changes that have been sent.
  std::int64_t needed = events_.state().through;
  for (const auto& [name, table] : events_.state().tables()) needed = std::max(needed, table.since);
  if (!events_.state().token.empty() && database_->catch_up() < needed) throw_server_behind();
  if (started_at_ == 0 || loss) {
    const std::string start = token.empty() ? stream_->resume_token() : token;
    Landmarks landmarks = database_->history().establish(loss ? Landmarks() : events_.state().landmarks);
    awaited_ = started_at_ = database_->catch_up();
    if (loss) {
      context_.log(LogLevel::kWarn, *loss + "; every collection is read again");
      const CaptureState before = events_.state();
      for (const auto& [name, table] : before.tables()) events_.invalidate(name);
    }
    events_.start(start, std::move(landmarks));
  }
  list_collections();
}

// The catalog can be ahead of the stream. A snapshot covers the changes in between, because it reads by name.
void Capture::list_collections() {
  const std::int64_t time = database_->catch_up();
  catalog_ = database_->catalog();
  listed_at_ = time;
  next_listing_ns_ = context_.monotonic_ns() + kListingSpacingNs;
  departures_.begin_listing(events_.state());
  events_.follow(catalog_, [&](const std::string& name) { return departures_.vacancy(events_.state(), catalog_, time, name); });
  show_status();
}

std::optional<std::string> Capture::next_snapshot() const {
  const CaptureState& state = events_.state();
  if (!state.reading.empty()) return state.reading;
  const auto due =
      std::ranges::find_if(catalog_.ids, [&](const auto& listed) { return !is_streaming(state, listed.first, listed.second); });
  return due == catalog_.ids.end() ? std::nullopt : std::optional(due->first);
}

void Capture::poll(const PollRequest& request, SourceWriter& writer) {
  auto& outbox = events_.outbox();
  if (has_read_all_ && outbox.empty()) {
    show_status();
    return context_.set_finished(true);
  }
  if (!request.draining && !has_read_all_ && !outbox.has_unsent()) {
    events_.begin_poll(request, writer.takes_blocks());
    try {
      with_server([&] { fill(request); });
    } catch (const CursorExpired&) {
      context_.log(LogLevel::kInfo, "the server has discarded the cursor; the source opens a new one at its position");
    }
    context_.wake();  // the server does the waiting
  }
  outbox.send(writer, &request);
  if (context_.monotonic_ns() >= next_status_ns_) show_status();
}

void Capture::fill(const PollRequest& request) {
  auto& outbox = events_.outbox();
  for (const std::uint64_t deadline = context_.monotonic_ns() + kFillNsMax; !outbox.fills(request) && context_.monotonic_ns() < deadline;) {
    if (batch_) {
      lookups_.empty() ? finish_batch() : lookups_.serve_some(*database_, events_);
      continue;
    }
    if (context_.monotonic_ns() >= next_listing_ns_ || departures_.is_due(events_.state())) list_collections();
    if (next_snapshot()) {
      context_.monotonic_ns() >= next_changes_ns_ ? read_changes(kBusyStreamWait, request.max_records) : read_snapshot();
      continue;
    }
    has_read_all_ = context_.is_one_off() && events_.state().through >= started_at_ && repairs_.empty() && !departures_.is_waiting();
    if (has_read_all_ || outbox.has_unsent()) return;
    // The result of a batch arrives only between polls.
    const bool is_awaited = !outbox.empty() || events_.state().through < awaited_;
    read_changes(is_awaited ? kAwaitedStreamWait : kIdleStreamWait, request.max_records);
    if (batch_->has_events || !lookups_.empty()) continue;
    return finish_batch();
  }
  if (batch_ && lookups_.empty()) finish_batch();
}

void Capture::read_snapshot() {
  const CaptureState& state = events_.state();
  // A busy stream and the snapshot take turns.
  if (lag_ms_ > 0) next_changes_ns_ = 0;
  if (state.reading.empty()) {
    const std::string name = next_snapshot().value();
    estimated_rows_ = database_->estimated_documents(name);
    const std::int64_t since = database_->catch_up();
    // The snapshot would hide a rename that the catalog does not show yet.
    if (!database_->has(name, catalog_.ids.at(name))) return list_collections();
    events_.begin_snapshot(name, catalog_, since);
    context_.log(LogLevel::kInfo, "reading the snapshot of " + name);
    next_status_ns_ = 0;
  }
  const std::vector<BsonValue> documents = database_->read_chunk(state.reading, state.cursor);
  events_.set_landmarks(database_->history().cover(state.landmarks));
  if (!documents.empty()) return events_.snapshot_rows(documents);
  // The end marker would replace the target's rows with a part of them.
  if (!database_->has(state.reading, state.tables().at(state.reading).id)) return list_collections();
  context_.log(LogLevel::kInfo, fmt::format("the snapshot of {} is complete: {} rows", state.reading, state.rows));
  events_.end_snapshot();
}

void Capture::read_changes(Duration wait, std::uint32_t events_max) {
  if (!stream_) stream_.emplace(database_->watch(events_.state().token));
  const bool is_new = stream_->is_unread();
  const std::vector<BsonValue> events = stream_->next(wait, static_cast<std::int32_t>(std::min(events_max, kBatchEventsMax)));
  events_.set_landmarks(database_->history().follow(events_.state().landmarks, *stream_, events, /*has_pipeline=*/false));
  for (const BsonValue& event : events) take_event(event);
  if (!events.empty()) database_->require_time(events.back()["clusterTime"].number());
  lag_ms_ = events.empty() ? 0 : std::max<std::int64_t>((context_.wall_us() - wall_us_of(events.back())) / 1000, 1);
  if (!repairs_.empty()) database_->catch_up();
  for (const auto& [collection, keys] : repairs_) {
    for (const std::string& key : keys)
      lookups_.add(collection, key, {.is_insert = true, .may_delete = true, .time_us = context_.wall_us()});
  }
  // The events of a transaction have the same time, and can fill several batches.
  const std::string token = stream_->resume_token();
  const bool is_idle = events.empty() && !is_new && !stream_->has_ended();
  batch_ =
      Batch{.token = token, .through = time_of_token(token) - (is_idle ? 0 : 1), .repairs = repairs_.size(), .has_events = !events.empty()};
  if (stream_->has_ended()) stream_.reset();
  next_changes_ns_ = is_new ? 0 : context_.monotonic_ns() + kFillNsMax;
  if (context_.monotonic_ns() >= next_listing_ns_) list_collections();
}

void Capture::take_event(const BsonValue& event) {
  const std::int64_t time = event["clusterTime"].number();
  const BsonValue document_key = event["documentKey"];
  if (!document_key.exists()) return take_catalog_event(event, time);
  const std::string name(event["ns"]["coll"].text());
  if (!events_.takes_change(name, time)) {
    if (time > listed_at_ && !catalog_.ids.contains(name) && selects_collection(settings_, name)) next_listing_ns_ = 0;
    return;
  }
  const std::string_view type = event["operationType"].text();
  const BsonValue document = event["fullDocument"];
  std::string key = key_of(document_key);
  if (document.is_document()) {
    const bool is_insert = lookups_.withdraw(name, key) || type == "insert";
    return events_.put(name, is_insert ? 'c' : 'u', std::move(key), document, wall_us_of(event));
  }
  // A document that moves to another shard is deleted and inserted, in either order.
  if (type != "delete" || document_key.members().size() > 1)
    return lookups_.add(name, std::move(key),
                        {.is_insert = type == "insert", .may_delete = type == "delete", .time_us = wall_us_of(event)});
  lookups_.withdraw(name, key);
  events_.remove(name, std::move(key), wall_us_of(event));
}

// The id of a name proves nothing here, because a collection can be renamed, written and renamed back.
void Capture::take_catalog_event(const BsonValue& event, std::int64_t time) {
  const CaptureState before = events_.state();
  const auto is_affected = [&](const std::string& name) {
    const auto is_named = [&](const BsonValue& ns) { return ns["db"].text() == before.database && ns["coll"].text() == name; };
    return !event["ns"]["coll"].exists() || is_named(event["ns"]) || is_named(event["to"]);
  };
  for (const auto& [name, table] : before.tables()) {
    if (time <= table.since || !is_affected(name)) continue;
    events_.invalidate(name);
    const BsonValue to = event["to"];
    if (event["ns"]["db"].text() == before.database && event["ns"]["coll"].text() == name)
      departures_.note(before, name, time, std::string(to["db"].text() == before.database ? to["coll"].text() : ""));
  }
  next_listing_ns_ = 0;
}

void Capture::finish_batch() {
  Batch batch = *std::exchange(batch_, std::nullopt);
  const CaptureState& state = events_.state();
  // The oplog also drops its old entries while only other databases change.
  const bool is_due = batch.has_events || batch.repairs > 0 || (events_.stored().through < awaited_ && batch.through > state.through) ||
                      (context_.monotonic_ns() >= next_checkpoint_ns_ && batch.token != events_.stored().token);
  repairs_.erase(repairs_.begin(), repairs_.begin() + static_cast<std::ptrdiff_t>(batch.repairs));
  events_.advance(std::move(batch.token), batch.through, state.repairs + batch.repairs);
  if (!is_due) return;
  events_.checkpoint();
  next_checkpoint_ns_ = context_.monotonic_ns() + kCheckpointSpacingNs;
}

void Capture::on_result(BatchResult result) {
  const CaptureState before = events_.stored();
  events_.settle(result);
  if (!before.shares_tables_with(events_.stored())) show_status();
  context_.wake();
}

void Capture::show_status() {
  next_status_ns_ = context_.monotonic_ns() + kStatusSpacingNs;
  const CaptureState& state = events_.state();
  cdc::StatusBoard::Conditions conditions = catalog_.conditions;
  cdc::StatusBoard::Tables tables;
  for (const auto& [name, id] : catalog_.ids) {
    TableStatus& shown = tables[name] = {.name = name};
    if (!is_streaming(state, name, id)) {
      const bool is_running = state.reading == name;
      cdc::show_snapshot(shown, is_running, is_running ? state.rows : 0, is_running ? estimated_rows_ : 0, "");
    } else if (const CaptureState& stored = events_.stored();
               is_streaming(stored, name, id) && stored.tables().at(name).version == state.tables().at(name).version) {
      shown.state = "streaming";
      shown.lag_ms = lag_ms_;
    } else {
      shown.state = "snapshot";  // until the log has its last rows
    }
  }
  for (const auto& [name, problem] : catalog_.unreadable) {
    cdc::show_held(tables[name] = {.name = name}, problem);
    cdc::add_condition(conditions, name, problem, Severity::kError);
  }
  board_.show(std::move(conditions), std::move(tables));
}

const Catalog& Capture::refresh_catalog() {
  with_server([this] { list_collections(); });
  if (next_snapshot() && std::exchange(has_read_all_, false)) context_.set_finished(false);
  context_.wake();
  return catalog_;
}

void Capture::request_snapshots(const std::set<std::string>& names) {
  events_.request(names);
  if (std::exchange(has_read_all_, false)) context_.set_finished(false);
  show_status();
}

void Capture::request_documents(const std::string& collection, std::vector<std::string> keys) {
  repairs_.emplace_back(collection, std::move(keys));
  if (std::exchange(has_read_all_, false)) context_.set_finished(false);
}

std::string Capture::position() {
  static_cast<void>(refresh_catalog());
  awaited_ = listed_at_;
  const CaptureState& stored = events_.stored();
  if (stored.through < awaited_ && events_.state().through > stored.through) events_.checkpoint();
  const bool has_repairs = !repairs_.empty() || stored.repairs < events_.state().repairs;
  return cdc::position_response(awaited_, has_repairs ? 0 : stored.through);
}

}  // namespace sluice::mongodb_source
