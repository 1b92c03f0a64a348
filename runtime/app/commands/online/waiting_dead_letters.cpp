// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/waiting_dead_letters.hpp"

#include <chrono>
#include <cstdint>

#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

void add_waiting_dead_letters(const Remote& remote, boost::json::value& connector) {
  constexpr std::chrono::seconds kCountTimeout{3};
  const auto page = remote.get(connector_target(text_field(connector, "key")) + "/dead-letters?limit=1", kCountTimeout);
  const std::uint64_t waiting = page ? number_or_zero(*page, "waiting") : 0;
  if (waiting > 0 && connector.is_object()) connector.get_object()["waiting_dead_letters"] = waiting;
}

}  // namespace sluice::app
