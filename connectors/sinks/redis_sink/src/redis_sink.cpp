// SPDX-License-Identifier: Apache-2.0
#include "redis_sink.hpp"

#include <vector>

namespace sluice::redis {

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("mode", &SinkSettings::mode, Mode::kStream,
             "`stream` appends with XADD. `key_value` writes with SET, and DEL for a tombstone.");
  b.optional("key", &SinkSettings::key, "",
             "Name template of the Redis key. Empty uses `{topic}`, or `{topic}:{key}` in `key_value` mode.");
  b.optional("max_length", &SinkSettings::max_length, 0, {.min = 0, .max = 4'000'000'000},
             "Trim the stream to about this many entries, read or not. 0 never trims.");
  b.optional("id_field", &SinkSettings::id_field, "",
             "Stream field for an ID that stays the same when a record is resent. Empty omits it.");
  b.optional("ttl", &SinkSettings::ttl, Duration{0}, {Duration{0}, std::chrono::days(3650)},
             "Expiry of each key in `key_value` mode. 0 never expires.");
  bind_client(b);
}

void SinkSettings::validate() const {
  validate_broker();
  (void)key_template();
  if (mode == Mode::kStream && ttl.count() > 0) throw ConfigError("/ttl", "ttl needs mode = \"key_value\"");
  if (mode != Mode::kStream && (max_length > 0 || !id_field.empty()))
    throw ConfigError("/mode", "max_length and id_field need mode = \"stream\"");
  if (id_field == "key" || id_field == "payload") throw ConfigError("/id_field", "that field already holds the record's " + id_field);
}

NameTemplate SinkSettings::key_template() const {
  if (!key.empty()) return {"/key", key};
  return {"/key", mode == Mode::kStream ? "{topic}" : "{topic}:{key}"};
}

void RedisSink::send(const Batch& batch, const Record& record) {
  key_template_.render(batch, record, key_);
  if (settings_.mode == Mode::kStream) return add_to_stream(batch, record);
  if (record.is_tombstone()) return client_->queue({"DEL", key_});
  command_ = {"SET", key_, record.payload_or_empty()};
  if (settings_.ttl.count() > 0) command_.insert(command_.end(), {"PX", ttl_ms_});
  client_->queue(command_);
}

void RedisSink::add_to_stream(const Batch& batch, const Record& record) {
  command_ = {"XADD", key_};
  if (settings_.max_length > 0) command_.insert(command_.end(), {"MAXLEN", "~", max_length_});
  command_.insert(command_.end(), {"*", record.is_tombstone() ? kTombstoneField : "payload", record.payload().value_or("1")});
  if (record.has_key()) command_.insert(command_.end(), {"key", record.key_or_empty()});
  const std::string id = settings_.id_field.empty() ? "" : dedup_key(batch, record);
  if (!id.empty()) command_.insert(command_.end(), {settings_.id_field, id});
  std::vector<std::string> fields;
  fields.reserve(record.headers().size());  // command_ points into the strings, so they must not move
  for (const Header& header : record.headers()) {
    command_.insert(command_.end(), {fields.emplace_back(kHeaderFieldPrefix).append(header.name()), header.value()});
  }
  client_->queue(command_);
}

void RedisSink::confirm(const Batch& batch, const Record& record) {
  const Reply reply = client_->next_reply();
  if (!is_error(*reply)) return;
  key_template_.render(batch, record, key_);
  if (is_error(*reply, "WRONGTYPE") && key_template_.uses_content()) {
    throw RecordError("redis.record_rejected", "Redis key " + key_ + " exists and is not a stream");
  }
  check(*reply, "the write to " + key_);
}

}  // namespace sluice::redis
