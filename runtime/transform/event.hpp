// SPDX-License-Identifier: Apache-2.0
// A record on its way through a chain.
#pragma once

#include "runtime/transform/chain.hpp"

namespace sluice::transform {

struct Event {
  const RecordView* source = nullptr;
  std::string_view source_topic{};
  TimestampUs read_at{};  // stands in for a missing origin time
  Value value{};
  Value loaded_metadata{};        // null until metadata() is called
  TimestampUs own_time{};         // replaces the origin time until metadata() is called; see set_time()
  std::string_view added_time{};  // the text that EventRule has written to the time field
  bool tombstone = false;
  bool builtin_input = false;   // decoded as auto, json, text or raw
  bool modified = false;        // a step may have changed the payload
  bool unwrapped = false;       // the payload is the row of a change event
  bool outbox_message = false;  // the payload is an application's message, and no longer a row
  bool completed = false;       // EventRule has added the time and the origin
  bool holds_line = false;      // EventRule has moved the text to `message`, and no parser has read it
  bool is_repeatable = false;   // see RunOptions

  // The object {key, headers, timestamp, topic}. Header names may repeat in it.
  Value& metadata(Arena& arena);
  // Sets $timestamp, without loading the metadata.
  void set_time(TimestampUs time, Arena& arena);
  // The payload as one line: as it was written if no step has changed it, otherwise as to_text() gives it.
  [[nodiscard]] Result<std::string_view> payload_text(Arena& arena) const;
  // A copy with another payload and its own metadata.
  [[nodiscard]] Event with_value(Value payload, Arena& arena) const;
  // Writes the key, headers, timestamp and topic to `output`, which starts as a copy of the source.
  [[nodiscard]] Result<void> store_metadata(Output& output, Arena& arena) const;
};

// The text of a scalar, or else the value as JSON.
[[nodiscard]] Result<std::string_view> to_text(const Value& value, Arena& arena);
// A string if `data` is UTF-8, otherwise bytes.
[[nodiscard]] Value string_or_bytes(std::string_view data);
// Checks the characters of a topic name without its stream.
[[nodiscard]] Result<void> check_topic(std::string_view topic);
[[nodiscard]] Result<void> check_memory(const Arena& arena);

}  // namespace sluice::transform
