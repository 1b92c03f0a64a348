// SPDX-License-Identifier: Apache-2.0
// A time zone of the system's IANA database, through cctz.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/base/result.hpp"

namespace cctz {
class time_zone;  // NOLINT(readability-identifier-naming): cctz's name
}

namespace sluice::transform {

// Cheap to copy. [any thread]
class TimeZone {
 public:
  // The meanings of a local time, in seconds since 1970. They differ only in an hour that the clocks repeat or skip.
  struct Meanings {
    std::int64_t old_offset = 0;  // with the offset before the clocks changed
    std::int64_t new_offset = 0;
    [[nodiscard]] bool repeated() const { return old_offset < new_offset; }
    [[nodiscard]] bool skipped() const { return old_offset > new_offset; }
  };

  TimeZone() = default;  // UTC
  // `name` is such as "Europe/Berlin", "UTC" or "+02:00". Only an IANA name needs the database.
  [[nodiscard]] static Result<TimeZone> load(std::string_view name);
  // The zone of TZ or /etc/localtime, or else UTC.
  [[nodiscard]] static TimeZone local();

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] Meanings meanings(std::int64_t local_seconds) const;
  // Seconds east of UTC.
  [[nodiscard]] int offset_at(std::int64_t seconds) const;
  [[nodiscard]] std::string_view abbreviation_at(std::int64_t seconds) const;
  // `pattern` is in cctz's dialect of strftime.
  [[nodiscard]] std::string format(const std::string& pattern, std::int64_t seconds) const;

 private:
  std::string name_ = "UTC";
  std::shared_ptr<const cctz::time_zone> zone_;  // null for UTC
};

}  // namespace sluice::transform
