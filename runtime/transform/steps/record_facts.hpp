// SPDX-License-Identifier: Apache-2.0
// Facts about a record that several steps need.
#pragma once

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// The value of $timestamp.
[[nodiscard]] inline std::int64_t record_time_us(const Event& event) {
  const Value* const current = event.loaded_metadata.find("timestamp");
  const std::int64_t time = current != nullptr ? current->to_int64().value_or(0) : event.source->origin_timestamp.value();
  return time != 0 ? time : event.read_at.value();
}

}  // namespace sluice::transform
