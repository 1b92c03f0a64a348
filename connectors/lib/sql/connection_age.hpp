// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>

#include <sluice/context.hpp>

namespace sluice::sql {

// Tells when to replace a connection, so that a connector follows a host name to a new server while the old one stays up.
class ConnectionAge {
 public:
  void reset(const Context& context) { opened_us_ = context.wall_us(); }
  // Uses the wall clock, which also counts the time for which a machine was suspended.
  [[nodiscard]] bool is_exceeded(const Context& context) const {
    return std::chrono::abs(std::chrono::microseconds(context.wall_us() - opened_us_)) > kMax;
  }

 private:
  static constexpr std::chrono::minutes kMax{10};

  std::int64_t opened_us_ = 0;
};

}  // namespace sluice::sql
