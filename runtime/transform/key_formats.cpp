// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/key_formats.hpp"

#include <utility>

#include <fmt/format.h>
#include <sluice/abi/record.h>

namespace sluice::transform {
namespace {

// Codecs write their messages for payloads.
Error worded_for_keys(const Error& error, std::string_view setting, std::string_view hint = {}) {
  if (!error.is(Errc::kDecode)) return error;
  return {Errc::kDecode, fmt::format("{} (for a key, the setting is {}){}", error.message(), setting, hint)};
}

Result<Value> decode_record_key(Codec& decoder, RecordView record, Arena& arena) {
  record.payload = record.key;
  record.format = SLUICE_FORMAT_RAW;
  const auto key = decoder.decode(record, arena);
  if (!key) return fail(worded_for_keys(key.error(), "input_key_format"));
  // A codec would filter out such a payload, but a record must not vanish because of its key.
  if (!*key) return fail(Errc::kDecode, "the key is empty, or is a CSV header");
  return **key;
}

Value current_record_key(const Event& event) {
  if (event.loaded_metadata.is(Kind::kNull)) return event.source->key ? string_or_bytes(as_text(*event.source->key)) : Value();
  const Value* const key = event.loaded_metadata.find("key");
  return key != nullptr ? *key : Value();
}

}  // namespace

Result<void> KeyFormats::decode(Event& event, Arena& arena) const {
  if (!decoder || !event.source->key) return {};
  SLUICE_TRY(const Value key, decode_record_key(*decoder, *event.source, arena));
  event.metadata(arena).set(arena, "key", key);
  return {};
}

Result<void> KeyFormats::encode(const Event& event, Output& output, Arena& arena) const {
  if (!decoder && !encoder) return {};
  RecordView& record = output.record;
  SLUICE_CHECK(drop_schema_header(decoder.get(), record, arena));
  SLUICE_CHECK(drop_schema_header(encoder.get(), record, arena));
  if (!record.key) return {};
  const Value key = current_record_key(event);
  if (keeps_unmodified && event.source->key) {
    SLUICE_TRY(const Value original, decode_record_key(*decoder, *event.source, arena));
    SLUICE_TRY(const auto original_text, to_text(original, arena));
    if (original.kind() == key.kind() && original_text == as_text(*record.key)) record.key = event.source->key;
  } else if (encoder) {
    std::string encoded;
    if (const auto written = encoder->encode_for({output.topic, record.headers}, key, encoded); !written) {
      const bool is_undecoded = !decoder && key.is(Kind::kString);
      return fail(worded_for_keys(written.error(), "output_key_format", is_undecoded ? "; without input_key_format, a key is text" : ""));
    }
    record.key = as_bytes(arena.copy(encoded));
  }
  return {};
}

Result<void> drop_schema_header(const Codec* codec, RecordView& record, Arena& arena) {
  const std::string_view name = codec != nullptr ? codec->schema_header() : std::string_view();
  if (name.empty() || !record.headers.find(name)) return {};
  Headers kept;
  for (const HeaderView header : record.headers) {
    if (header.name != name) SLUICE_CHECK(kept.add(header));
  }
  record.headers = HeadersView::from_checked(as_bytes(arena.copy(as_text(kept.view().encoded()))));
  return {};
}

}  // namespace sluice::transform
