// SPDX-License-Identifier: Apache-2.0
// Reads and writes points in time, from year 1 to 9999, to the nanosecond.
//
// The leap second 23:59:60 UTC is read as 00:00:00 of the next day.
#pragma once

#include <sluice/time/time_parser.hpp>

#include "core/base/result.hpp"
#include "runtime/transform/options.hpp"
#include "runtime/transform/time_zone.hpp"

namespace sluice::transform {

using Instant = UnixTime;

// How to read a time that has no offset.
struct LocalTimeRules {
  enum class Repeated : std::uint8_t { kFail, kEarlier, kLater, kNearest };

  TimeZone zone{};
  Repeated repeated = Repeated::kFail;
  bool shift_skipped = false;  // read a skipped time with the offset before the change, instead of failing
};

// rfc3339, unix, unix_ms, unix_us, unix_ns, syslog, or a pattern of parse_time_parts().
class TimeFormat {
 public:
  explicit TimeFormat(std::string_view name);

  // Why the format cannot be used in a configuration; empty if it can.
  [[nodiscard]] std::string_view problem(bool reading) const;
  // A time without an offset is UTC. A pattern without a date, such as "%T.%f", gives a time on 1970-01-01.
  [[nodiscard]] Result<Instant> read(std::string_view text) const;
  // Empty if the text is no time in this format; an error if the rules give it no single meaning.
  // A time without a year gets the year that brings it nearest to `reference`, in seconds since 1970.
  [[nodiscard]] Result<std::optional<Instant>> try_read(std::string_view text, const LocalTimeRules& rules, std::int64_t reference) const;
  // Unix units round down.
  [[nodiscard]] Value write(Instant time, Arena& arena, const TimeZone& zone = {}) const;

 private:
  std::string name_;
  std::optional<int> unit_digits_;  // decimal places of a second in a Unix unit
};

}  // namespace sluice::transform
