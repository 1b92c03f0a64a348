// SPDX-License-Identifier: Apache-2.0
// Reads and writes points in time, from year 1 to 9999, to the nanosecond.
#pragma once

#include "core/base/result.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::transform {

struct Instant {
  std::int64_t seconds = 0;      // since 1970 UTC
  std::int64_t nanoseconds = 0;  // 0 to 999,999,999
};

// rfc3339, unix, unix_ms, unix_us, unix_ns, or a strftime pattern in which %f is the fraction of a second.
class TimeFormat {
 public:
  explicit TimeFormat(std::string_view name);

  // Why the format cannot be used; empty if it can.
  [[nodiscard]] std::string_view problem(bool reading) const;
  [[nodiscard]] Result<Instant> read(std::string_view text) const;
  // Writes UTC. Unix units round down.
  [[nodiscard]] Value write(Instant time, Arena& arena) const;

 private:
  std::string name_;
  std::optional<int> unit_digits_;  // decimal places of a second in a Unix unit
};

}  // namespace sluice::transform
