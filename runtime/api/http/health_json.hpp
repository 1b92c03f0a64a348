// SPDX-License-Identifier: Apache-2.0
// The fields `health` and `health_cause` of a connector's JSON.
#pragma once

#include "runtime/pipeline/health/health.hpp"

namespace boost::json {
class object;  // NOLINT(readability-identifier-naming): Boost's name
}

namespace sluice::http {

void put_health(boost::json::object& connector, const pipeline::HealthReport& report);

// An absent or unknown value is a warning.
[[nodiscard]] pipeline::Health health_in(const boost::json::object& connector);

// Adds the health to a status, summary or explanation from a release that sends none. Leaves other documents unchanged.
void add_missing_health(boost::json::object& connector);

}  // namespace sluice::http
