// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/event.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "runtime/base/text.hpp"
#include "sdk/src/hidden_key.hpp"

namespace sluice::transform {
namespace {

Result<HeadersView> encode_headers(const Value& value, HeadersView source, Arena& arena) {
  if (!value.is(Kind::kObject) && !value.is(Kind::kNull)) return fail(Errc::kDecode, "$headers must be an object");
  Headers headers;
  for (const Field& field : value.fields()) {
    if (field.value.is(Kind::kNull)) continue;
    SLUICE_TRY(const auto text, to_text(field.value, arena));
    SLUICE_CHECK(headers.add_derived(field.name, as_bytes(text), source));
  }
  return HeadersView::from_checked(as_bytes(arena.copy(as_text(headers.view().encoded()))));
}

}  // namespace

Value& Event::metadata(Arena& arena) {
  if (loaded_metadata.is(Kind::kObject)) return loaded_metadata;
  Value headers = Value::object();
  for (const HeaderView header : source->headers) headers.append(arena, header.name, string_or_bytes(as_text(header.value)));
  loaded_metadata = Value::object();
  loaded_metadata.append(arena, "key", source->key ? string_or_bytes(as_text(*source->key)) : Value());
  loaded_metadata.append(arena, "headers", headers);
  const TimestampUs time = source->origin_timestamp.value() != 0 ? source->origin_timestamp : read_at;
  loaded_metadata.append(arena, "timestamp", Value::integer(arena, (own_time.value() != 0 ? own_time : time).value()));
  loaded_metadata.append(arena, "topic", Value::string(source_topic));
  return loaded_metadata;
}

void Event::set_time(TimestampUs time, Arena& arena) {
  own_time = time;
  if (loaded_metadata.is(Kind::kObject)) loaded_metadata.set(arena, "timestamp", Value::integer(arena, time.value()));
}

Result<std::string_view> Event::payload_text(Arena& arena) const {
  if (!value.is_container() || modified || !builtin_input) return to_text(value, arena);
  return as_text(*source->payload);
}

Event Event::with_value(Value payload, Arena& arena) const {
  Event copy = *this;
  copy.value = payload;
  copy.loaded_metadata = loaded_metadata.clone(arena);
  copy.tombstone = false;
  copy.modified = true;
  return copy;
}

Result<void> Event::store_metadata(Output& output, Arena& arena) const {
  if (own_time.value() != 0) output.record.origin_timestamp = own_time;
  if (loaded_metadata.is(Kind::kNull)) return {};
  output.record.key.reset();
  output.record.headers = {};
  // A new key identifies the row again, after an earlier connector has masked the old one.
  if (const Value* const key = loaded_metadata.find("key"); !source->key && key != nullptr && !key->is(Kind::kNull)) {
    const Value* const headers = loaded_metadata.find("headers");
    Value* const hidden = headers != nullptr ? headers->find(detail::kHiddenKeyHeader) : nullptr;
    if (hidden != nullptr) *hidden = Value();
  }
  for (const auto& [name, item] : loaded_metadata.fields()) {
    if (name == "key" && !item.is(Kind::kNull)) {
      SLUICE_TRY(const auto key, to_text(item, arena));
      output.record.key = as_bytes(key);
    } else if (name == "headers") {
      SLUICE_TRY(output.record.headers, encode_headers(item, source->headers, arena));
    } else if (name == "timestamp") {
      const auto time = item.to_int64();
      if (!time) return fail(Errc::kDecode, "$timestamp must be an integer in microseconds; set it with a timestamp transform");
      // A stored 0 means that the time is unknown, so the epoch itself is stored one microsecond late.
      if (output.record.origin_timestamp.value() != 0 || *time != read_at.value())
        output.record.origin_timestamp = TimestampUs(*time != 0 ? *time : 1);
    } else if (name == "topic" && item.text() != source_topic) {
      SLUICE_CHECK(check_topic(item.text()));
      output.topic = item.text();
    }
  }
  return {};
}

Result<std::string_view> to_text(const Value& value, Arena& arena) {
  if (!value.is_container() && !value.is(Kind::kNull)) return value.text();
  SLUICE_CHECK(check_memory(arena));
  std::string json;
  SLUICE_CHECK(write_json(value, json));
  return arena.copy(json);
}

Value string_or_bytes(std::string_view data) {
  return is_utf8(data) ? Value::string(data) : Value::bytes(data);
}

Result<void> check_topic(std::string_view topic) {
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  if (!topic.empty() && std::ranges::all_of(topic, allowed) && std::isalnum(topic.front()) != 0) return {};
  return fail(Errc::kDecode,
              fmt::format("\"{}\" is not a topic name; use letters, digits, '.', '_' and '-', starting with a letter or digit",
                          clean_text(topic, 80)));
}

Result<void> check_memory(const Arena& arena) {
  if (!arena.over_limit()) return {};
  return fail(Errc::kLimit, fmt::format("transforming the record needs more than {} MiB of memory", kWorkBytesMax >> 20));
}

}  // namespace sluice::transform
