// SPDX-License-Identifier: Apache-2.0
// Facts about a record that several steps need.
#pragma once

#include "runtime/changes/records.hpp"
#include "runtime/transform/event.hpp"

namespace sluice::transform {

// Kafka Connect's JsonConverter puts the value into `payload`.
[[nodiscard]] inline const Value& without_connect_wrapper(const Value& value) {
  const Value* const wrapped = value.find("schema") != nullptr ? value.find("payload") : nullptr;
  return wrapped != nullptr ? *wrapped : value;
}
const Value& without_connect_wrapper(Value&& value) = delete;

// $timestamp, without loading the metadata.
[[nodiscard]] inline std::int64_t record_time_us(const Event& event) {
  const Value* const current = event.loaded_metadata.find("timestamp");
  if (const auto time = current != nullptr ? current->to_int64() : std::nullopt) return *time;
  if (event.own_time.value() != 0) return event.own_time.value();
  return (event.source->origin_timestamp.value() != 0 ? event.source->origin_timestamp : event.read_at).value();
}

// A Debezium-style envelope, its unwrapped row, or anything made from an event of postgres_cdc_source.
[[nodiscard]] inline bool is_change_event(const Event& event) {
  if (event.outbox_message) return false;
  const Value& envelope = without_connect_wrapper(event.value);
  if (envelope.find("op") != nullptr && (envelope.find("after") != nullptr || envelope.find("before") != nullptr)) return true;
  return event.unwrapped || changes::describes_table(*event.source);
}

}  // namespace sluice::transform
