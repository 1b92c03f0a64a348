// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cctz/time_zone.h>

#include <ctime>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "sink_settings.hpp"

namespace sluice::s3 {

// Gives a record the time that `object_template` shows.
class PathClock {
 public:
  // Throws ConfigError for an unknown time zone. `settings` must outlive the clock.
  explicit PathClock(const SinkSettings& settings);

  // Milliseconds since 1970. Throws RecordError if `time_field` holds no time.
  [[nodiscard]] std::int64_t time_of(const Record& record, JsonValue payload, const Context& context) const;
  // Rounds down to `time_step`, and returns seconds since 1970 on the zone's clock.
  [[nodiscard]] std::time_t local_step(std::int64_t time_ms) const;

 private:
  const SinkSettings& settings_;
  cctz::time_zone zone_;
};

}  // namespace sluice::s3
