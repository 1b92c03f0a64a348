// SPDX-License-Identifier: Apache-2.0
// Facts about a record that several steps need.
#pragma once

#include <chrono>

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// $timestamp, or the current time if the record has none.
[[nodiscard]] inline std::int64_t record_time_us(const Event& event) {
  const Value* const current = event.loaded_metadata.find("timestamp");
  const std::int64_t time = current != nullptr ? current->to_int64().value_or(0) : event.source->origin_timestamp.value();
  if (time != 0) return time;
  return std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now()).time_since_epoch().count();
}

}  // namespace sluice::transform
