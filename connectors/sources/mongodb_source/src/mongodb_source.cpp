// SPDX-License-Identifier: Apache-2.0
#include "mongodb_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace sluice::mongodb_source {
namespace {

constexpr Duration kChangeWait{250};
constexpr std::uint64_t kIdleCheckpointNs = 5'000'000'000;

}  // namespace

void MongodbSource::with_server(const std::function<void()>& work) {
  context_.throw_if_cancelled();
  try {
    if (!server_) connect();
    work();
  } catch (...) {
    changes_.reset();
    copy_.reset();
    server_.reset();
    throw;
  }
}

// Records that have been sent cannot be withdrawn, so only the user can decide to start over.
void MongodbSource::connect() {
  server_.emplace(settings_, context_);
  if (const auto loss = server_->history().find_loss(position_.landmarks, position_.token)) {
    throw FatalError("mongodb.position_lost", *loss,
                     {.hint = "Consumers have changes that the server has lost. " + restart_hint(settings_, context_)});
  }
}

void MongodbSource::open(std::optional<std::string_view> state) {
  if (settings_.sends_tables()) return tables_.emplace(settings_, context_).open(state);
  if (state) position_ = Position::decode(*state);
  if (position_.name != settings_.position_name) {
    if (state) context_.log(LogLevel::kWarn, "position_name has changed, so the source discards its position and starts over");
    position_ = {.name = settings_.position_name};
  }
  position_.drop_excluded_copies(settings_);
  context_.set_finished(false);
  with_server([this] { start(); });
}

// The token precedes the list of collections and the copies, so the stream has every change that they miss.
void MongodbSource::start() {
  changes_.emplace(server_->watch(position_.token));
  opened_at_ = server_->time();
  const Landmarks landmarks = server_->history().establish(position_.landmarks);
  if (!position_.token.empty()) return queue_landmarks(landmarks);
  Position first{.name = settings_.position_name, .token = changes_->resume_token(), .copy_time = opened_at_, .landmarks = landmarks};
  if (settings_.snapshot) {
    for (Position::Copy& copy : server_->collections()) first.copies.push_back(std::move(copy));
    // Debezium's envelope marks the snapshot's last document, so the last collection should have one.
    const auto filled = std::ranges::find_if(first.copies.rbegin(), first.copies.rend(),
                                             [&](const Position::Copy& copy) { return server_->has_documents(copy.collection); });
    if (filled != first.copies.rend()) std::rotate(first.copies.rbegin(), filled, first.copies.rend());
  }
  queue([first = std::move(first)](Position& position) { position = first; });
}

void MongodbSource::poll(const PollRequest& request, SourceWriter& writer) {
  if (tables_) return tables_->poll(request, writer);
  if (request.draining || awaits_result_) return;
  if (steps_.empty() && !queue_heartbeat()) read();
  sent_position_ = position_;
  sent_steps_ = 0;
  bool has_advanced = false;
  for (const auto& [record, advance] : steps_) {
    if (advance) {
      advance(sent_position_);
      has_advanced = true;
    } else {
      const SourceRecord view{.key = record.key,
                              .payload = record.payload,
                              .origin_timestamp_us = record.time_us != 0 ? record.time_us : context_.wall_us(),
                              .format = Format::kJson,
                              .topic = record.topic};
      if (writer.append(view, record.is_heartbeat ? Route{.output = 1, .partition = 0} : Route()) == AppendResult::kFull) break;
    }
    ++sent_steps_;
    if (record.is_heartbeat) break;  // the position must not depend on the heartbeat topic
  }
  if (has_advanced) writer.checkpoint(sent_position_.encode());
  awaits_result_ = writer.expects_result();
  context_.set_finished(is_idle_ && sent_position_.copies.empty() && sent_position_.has_reached(opened_at_));
  context_.wake();  // the server does the waiting
}

void MongodbSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (tables_) return tables_->on_result(result);
  awaits_result_ = false;
  context_.wake();
  if (result == BatchResult::kNacked) return;
  steps_.erase(steps_.begin(), steps_.begin() + static_cast<std::ptrdiff_t>(std::exchange(sent_steps_, 0)));
  position_ = sent_position_;
}

void MongodbSource::read() {
  is_idle_ = false;
  const auto next_batch = [this] { position_.copies.empty() ? read_changes() : read_copy(); };
  try {
    with_server(next_batch);
  } catch (const CursorExpired&) {
    context_.log(LogLevel::kInfo, "the server has discarded the cursor; the source opens a new one at its position");
  }
}

void MongodbSource::read_copy() {
  if (changes_) changes_->kill();
  changes_.reset();
  if (!copy_) {
    held_event_.clear();
    copy_.emplace(server_->copy(position_));
  }
  std::vector<BsonValue> events = copy_->next();
  queue_landmarks(server_->history().cover(position_.landmarks));
  const std::string held = std::exchange(held_event_, "");
  if (!held.empty()) events.insert(events.begin(), BsonValue(held));
  if (!copy_->has_ended() && !events.empty()) {
    held_event_ = events.back().bytes();
    events.pop_back();
  }
  for (const BsonValue& event : events) {
    const Bson id = required_field(required_field(event, "_id"), "_id").wrapped("_id");
    queue_records(event, copy_->has_ended() && &event == &events.back());
    queue([bytes = std::string(BsonValue(id).bytes())](Position& position) { position.copied_id = bytes; });
  }
  if (!copy_->has_ended()) return;
  copy_.reset();
  if (const Collection& collection = position_.copies.front().collection; !server_->exists(position_.copies.front())) {
    const std::string name = collection.schema + '.' + collection.name;
    context_.raise_condition(
        {.code = "mongodb.copy_incomplete",
         .subject = name,
         .text = fmt::format("the collection {} was dropped or renamed before its copy ended", name),
         .hint = restart_hint(settings_, context_) + " If you do not need its documents, run `sluice connector acknowledge`."});
  }
  queue([](Position& position) {
    position.copies.pop_front();
    position.copied_id.clear();
  });
}

void MongodbSource::read_changes() {
  if (!changes_) changes_.emplace(server_->watch(position_.token));
  const bool is_new = changes_->is_unread();
  const std::vector<BsonValue> events = changes_->next(kChangeWait);
  const bool has_ended = changes_->has_ended();
  queue_landmarks(server_->history().follow(position_.landmarks, *changes_, events, !settings_.stages().empty()));
  const auto queue_token = [this](std::string token) { queue([token = std::move(token)](Position& position) { position.token = token; }); };
  for (const BsonValue& event : events) {
    // An `invalidate` event follows the drop or rename of the watched name. The pipeline may have removed its operationType.
    const bool invalidates =
        event["operationType"].text() == "invalidate" || (has_ended && &event == &events.back() && !event["ns"].exists());
    if (!invalidates) queue_records(event);
    queue_copies(signals_in(event));
    queue_token(std::string(required_field(event, "_id").bytes()));
  }
  is_idle_ = events.empty() && !has_ended && !is_new;
  // The oplog also drops its old entries while only other collections change.
  const bool is_due = context_.monotonic_ns() >= checkpoint_due_ns_ || !position_.has_reached(opened_at_);
  if ((has_ended || (is_due && !is_new)) && changes_->resume_token() != position_.token) {
    queue_token(changes_->resume_token());
    checkpoint_due_ns_ = context_.monotonic_ns() + kIdleCheckpointNs;
  }
  if (has_ended) changes_.reset();
}

void MongodbSource::queue_landmarks(Landmarks landmarks) {
  if (landmarks != position_.landmarks) queue([landmarks = std::move(landmarks)](Position& position) { position.landmarks = landmarks; });
}

void MongodbSource::queue_records(const BsonValue& event, bool ends_copy) {
  auto records = settings_.is_debezium() ? debezium_records(settings_, event, position_, ends_copy, context_.wall_us() / 1000)
                                         : change_records(settings_, event);
  const BsonValue wall = event["wallTime"];
  for (OutputRecord& record : records) {
    if (wall.exists()) record.time_us = std::clamp<std::int64_t>(wall.number(), 0, INT64_MAX / 1000) * 1000;
    steps_.push_back({.record = std::move(record)});
  }
}

// MongoDB's connector sends a heartbeat only while it is idle, and only for a new token.
bool MongodbSource::queue_heartbeat() {
  if (!heartbeat_.take_turn() || (!settings_.is_debezium() && (!is_idle_ || heartbeat_token_ == position_.token))) return false;
  const cdc::Event beat = heartbeat_.beat({});
  heartbeat_token_ = position_.token;
  steps_.push_back({.record = settings_.is_debezium()
                                  ? OutputRecord{.key = beat.key.value_or(""), .payload = beat.payload, .is_heartbeat = true}
                                  : token_heartbeat(settings_, position_)});
  return true;
}

std::vector<debezium::Signal> MongodbSource::signals_in(const BsonValue& event) const {
  const std::string& name = settings_.debezium.signal_collection;
  if (name.empty() || event["operationType"].text() != "insert" ||
      name != fmt::format("{}.{}", event["ns"]["db"].text(), event["ns"]["coll"].text()))
    return {};
  const auto text = [document = event["fullDocument"]](const char* field) {
    const BsonValue value = document[field];
    return value.exists() && value.text().empty() ? extended_json(value, JsonFormat::kSimplified) : std::string(value.text());
  };
  return {{.id = text("_id"), .type = text("type"), .data = text("data")}};
}

void MongodbSource::queue_copies(const std::vector<debezium::Signal>& signals) {
  if (signals.empty()) return;
  const std::vector<Position::Copy> copies = server_->collections();
  std::vector<Collection> captured(copies.size());
  std::ranges::transform(copies, captured.begin(), &Position::Copy::collection);
  const std::int64_t time = server_->time();
  for (const debezium::Signal& signal : signals) {
    for (const std::size_t index : signal.select(captured, context_)) {
      queue([time, copy = copies[index]](Position& position) { position.request_copy(copy, time); });
    }
  }
}

std::string MongodbSource::act(const ActionRequest& request) {
  if (request.name != debezium::kTopicSignals.name) return tables_ ? tables_->act(request) : TableSource::refuse_action();
  const auto topic = debezium::TopicSignals::parse(capture_, request.arguments);
  if (topic.cursor.empty() || tables_) return debezium::TopicSignals::response(capture_, position_.signal_cursor);
  with_server([&] { queue_copies(topic.signals); });
  queue([cursor = topic.cursor](Position& position) { position.signal_cursor = cursor; });
  return "{}";
}

}  // namespace sluice::mongodb_source
