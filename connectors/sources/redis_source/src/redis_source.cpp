// SPDX-License-Identifier: Apache-2.0
#include "redis_source.hpp"

#include <charconv>
#include <limits>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>

namespace sluice::redis {
namespace {

std::string fields_as_json(std::span<redisReply* const> fields) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (std::size_t i = 0; i + 1 < fields.size(); i += 2) {
    const std::string_view name = text(*fields[i]);
    const std::string_view value = text(*fields[i + 1]);
    is_utf8(name) ? json.key(name) : json.key("base64:" + base64_encode(name));
    if (is_utf8(value)) {
      json.string(value);
    } else {
      json.begin_object().key("base64").string(base64_encode(value)).end_object();
    }
  }
  json.end_object();
  return out;
}

// An entry ID starts with a time in milliseconds, unless the producer chose it.
std::int64_t timestamp_us_of(std::string_view id) {
  std::int64_t ms = 0;
  std::from_chars(id.data(), id.data() + id.size(), ms);
  return ms > 0 && ms <= std::numeric_limits<std::int64_t>::max() / 1000 ? ms * 1000 : 0;
}

QueueMessage to_message(std::string_view id, std::span<redisReply* const> fields, const SourceSettings& settings) {
  QueueMessage message{.timestamp_us = timestamp_us_of(id), .format = settings.format, .receipt = std::string(id)};
  const bool unwrap = !settings.payload_field.empty();
  bool tombstone = false;
  for (std::size_t i = 0; i + 1 < fields.size(); i += 2) {
    const std::string_view name = text(*fields[i]);
    const std::string_view value = text(*fields[i + 1]);
    if (unwrap && name == settings.payload_field && !message.payload) {
      message.payload = value;
    } else if (!name.empty() && name == settings.key_field && !message.key) {
      message.key = value;
    } else if (unwrap && name == kTombstoneField) {
      tombstone = true;
    } else if (unwrap) {
      message.headers.emplace_back(name.substr(name.starts_with(kHeaderFieldPrefix) ? kHeaderFieldPrefix.size() : 0), value);
    }
  }
  if (!message.payload && !tombstone) {
    message.payload = fields_as_json(fields);
    message.format = MessageFormat::kJson;
    message.headers.clear();
  }
  message.headers.emplace_back("redis.id", id);
  return message;
}

}  // namespace

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.required("key", &SourceSettings::key, {.min = 1}, "Key of the Redis stream. It is created if it is missing.");
  b.optional("group", &SourceSettings::group, "", "Consumer group. Empty uses `sluice-` and the connector key.");
  b.optional("consumer", &SourceSettings::consumer, "", "Consumer name in the group. Empty uses the connector key.");
  b.optional("start_from", &SourceSettings::start, QueueStart::kEarliest, "Where a new group starts, on the connector's first run only.");
  b.alias("start", "start_from");
  b.optional("claim_idle", &SourceSettings::claim_idle, std::chrono::minutes(5), {Duration{0}, std::chrono::hours(24)},
             "Take over entries that other consumers have left pending for this long. 0 disables it.");
  b.optional("payload_field", &SourceSettings::payload_field, "", "Field that holds the payload. Empty makes a JSON object of all fields.");
  b.optional("key_field", &SourceSettings::key_field, "key", "Field that holds the record's key.");
  b.optional("format", &SourceSettings::format, MessageFormat::kRaw, "Format label for the value of `payload_field`, which is not parsed.");
  bind_gaps(b);
  bind_client(b);
}

RedisSource::RedisSource(Config settings, Context& context)
    : QueueSource(context, settings.connect.policy()), settings_(std::move(settings)) {
  if (settings_.group.empty()) settings_.group = "sluice-" + std::string(context.connector_key());
  if (settings_.consumer.empty()) settings_.consumer = context.connector_key();
}

// Version 0.2 stored its gaps after the last newline.
std::string RedisSource::save() const {
  return '\n' + trims_.encode() + '\n';
}

void RedisSource::restore(std::string_view saved) {
  knows_position_ = true;
  if (saved.empty()) return;
  const std::size_t gaps = saved.rfind('\n');
  trims_.restore(saved.substr(0, gaps));
  gaps_.restore(saved.substr(gaps + 1));
}

bool RedisSource::can_watch_trims() {
  client_->queue({"XINFO", "STREAM", settings_.key});
  client_->queue({"XINFO", "GROUPS", settings_.key});
  client_->queue({"XREAD", "COUNT", "1", "STREAMS", settings_.key, "$"});
  bool possible = TrimWatch::member(*client_->next_reply(), "entries-added") != nullptr;
  for (int i = 0; i < 2; ++i) possible = !is_error(*client_->next_reply()) && possible;
  if (possible) {
    context().clear_condition("queue.gaps_unchecked");
  } else {
    context().set_condition({.code = "queue.gaps_unchecked",
                             .text = "entries that are trimmed from stream " + settings_.key + " before they are read cannot be detected",
                             .hint = "use Redis 7 or later, and allow the user XINFO and XREAD"});
  }
  return possible;
}

void RedisSource::connect() {
  context().set_finished(false);
  client_.emplace(settings_, context());
  pending_after_ = "0";
  // Look before creating: XGROUP CREATE fails on a server that is out of memory, even if the group exists.
  client_->queue({"XPENDING", settings_.key, settings_.group});
  Reply reply = client_->next_reply();
  if (is_error(*reply, "NOGROUP")) {
    context().log(LogLevel::kInfo, "creating group " + settings_.group + ", and stream " + settings_.key + " if it is missing");
    client_->queue({"XGROUP", "CREATE", settings_.key, settings_.group, start_position(settings_.start) == QueueStart::kLatest ? "$" : "0",
                    "MKSTREAM"});
    reply = client_->next_reply();
    if (!is_error(*reply) && std::exchange(knows_position_, false)) {
      gaps_.add("group " + settings_.group + " of stream " + settings_.key + " was missing, so unread entries may be lost");
      trims_ = TrimWatch();
    }
  }
  if (!is_error(*reply, "BUSYGROUP")) check(*reply, "group " + settings_.group + " of stream " + settings_.key);
  watches_trims_ = can_watch_trims();
  knows_position_ = knows_position_ || !watches_trims_;
}

void RedisSource::fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  read_entries(count, wait, out);
  context().set_finished(out.empty() && claim_cursor_ == "0-0");
}

void RedisSource::read_entries(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  const std::size_t before = out.size();
  const std::string limit = std::to_string(count);
  while (pending_after_ && out.size() == before) read_group(limit, {}, out);
  if (out.size() > before) return;
  if (settings_.claim_idle.count() > 0 && context().monotonic_ns() >= next_claim_ns_) {
    if (!out.empty()) return;  // XAUTOCLAIM could return the entries in flight, so let them finish first
    claim(limit, out);
  }
  if (out.size() > before) return;
  if (!watches_trims_) return read_group(limit, wait, out);
  const std::string last_id = read_watched(limit, out);
  if (out.size() > before || wait.count() <= 0) return;
  // A blocking XREADGROUP would let other commands run between the counters and the read.
  const std::string block = std::to_string(wait.count());
  if (!elements(*client_->call({"XREAD", "COUNT", "1", "BLOCK", block, "STREAMS", settings_.key, last_id}, wait)).empty()) {
    read_watched(limit, out);
  }
}

// Redis runs commands that arrive together without interruption. MULTI would fail on a server that is out of memory.
std::string RedisSource::read_watched(const std::string& count, std::vector<QueueMessage>& out) {
  client_->queue({"XINFO", "STREAM", settings_.key});
  client_->queue({"XINFO", "GROUPS", settings_.key});
  client_->queue({"XREADGROUP", "GROUP", settings_.group, settings_.consumer, "COUNT", count, "STREAMS", settings_.key, ">"});
  client_->queue({"XINFO", "GROUPS", settings_.key});
  const Reply stream = client_->next_reply();
  const Reply before = client_->next_reply();
  const Reply read = client_->next_reply();
  const Reply after = client_->next_reply();
  for (const Reply* reply : {&read, &stream, &before, &after}) check(**reply, "reading stream " + settings_.key);
  const redisReply* entries = elements(*read).empty() ? nullptr : &element(element(*read, 0), 1);
  const std::int64_t lost =
      trims_.observe(*stream, TrimWatch::group(*before, settings_.group), entries == nullptr ? 0 : std::ssize(elements(*entries)),
                     TrimWatch::group(*after, settings_.group));
  if (std::exchange(knows_position_, true) && lost > 0) {
    gaps_.add(std::to_string(lost) + " entries of stream " + settings_.key + " were trimmed or deleted before they were read");
  }
  if (entries != nullptr) take(*entries, out);
  const redisReply* last_id = TrimWatch::member(*stream, "last-generated-id");
  return last_id == nullptr ? "$" : std::string(text(*last_id));
}

void RedisSource::read_group(const std::string& count, Duration wait, std::vector<QueueMessage>& out) {
  const std::string block = std::to_string(wait.count());
  const std::string after = pending_after_.value_or(">");
  Command command{"XREADGROUP", "GROUP", settings_.group, settings_.consumer, "COUNT", count};
  if (wait.count() > 0) command.insert(command.end(), {"BLOCK", block});  // BLOCK 0 would wait forever
  command.insert(command.end(), {"STREAMS", settings_.key, after});
  const Reply reply = client_->call(command, wait);
  const bool was_pending = std::exchange(pending_after_, std::nullopt).has_value();
  if (elements(*reply).empty()) return;
  const redisReply& entries = element(element(*reply, 0), 1);
  if (was_pending && !elements(entries).empty()) pending_after_ = text(element(*elements(entries).back(), 0));
  take(entries, out);
}

void RedisSource::claim(const std::string& count, std::vector<QueueMessage>& out) {
  const std::string idle = std::to_string(settings_.claim_idle.count());
  const Reply reply =
      client_->call({"XAUTOCLAIM", settings_.key, settings_.group, settings_.consumer, idle, claim_cursor_, "COUNT", count});
  claim_cursor_ = text(element(*reply, 0));
  if (claim_cursor_ == "0-0") next_claim_ns_ = net::deadline_after(context(), settings_.claim_idle / 2);
  take(element(*reply, 1), out);
  if (elements(*reply).size() > 2 && !elements(element(*reply, 2)).empty()) report_trimmed(text(element(element(*reply, 2), 0)));
}

void RedisSource::take(const redisReply& entries, std::vector<QueueMessage>& out) {
  std::vector<QueueMessage> trimmed;
  for (const redisReply* entry : elements(entries)) {
    if (entry->type == REDIS_REPLY_NIL) continue;  // a deleted entry, from XAUTOCLAIM before Redis 7
    const std::string_view id = text(element(*entry, 0));
    const auto fields = elements(element(*entry, 1));
    (fields.empty() ? trimmed : out).push_back(to_message(id, fields, settings_));
  }
  if (trimmed.empty()) return;
  report_trimmed(trimmed.front().receipt);
  acknowledge(trimmed);
}

void RedisSource::report_trimmed(std::string_view id) {
  gaps_.add("pending entries of stream " + settings_.key + " were deleted and may be lost, starting at " + std::string(id));
}

void RedisSource::acknowledge(std::span<const QueueMessage> messages) {
  Command command{"XACK", settings_.key, settings_.group};
  for (const QueueMessage& message : messages) command.emplace_back(message.receipt);
  client_->call(command);
}

}  // namespace sluice::redis
