// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/outbox.hpp"

namespace sluice::cdc {

struct Refusal {
  std::string cause;
  std::string cure;
};

// Passes the event to `push`, in parts if it is too large and `policy` allows that. `record_bytes_max` is 0 if the host gave no limit.
[[nodiscard]] std::optional<Refusal> fit_event(Event&& event, std::uint64_t record_bytes_max, const CaptureSettings& settings,
                                               const std::function<void(Event&&)>& push);
// Names the event's row in a message.
[[nodiscard]] std::string row_name(const Event& event);

// The bytes by which the event can grow and still be one record. Negative if it is too large.
[[nodiscard]] std::int64_t spare_bytes(const Event& event, std::uint64_t record_bytes_max);

}  // namespace sluice::cdc
