// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include <sluice/context.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/outbox.hpp"

namespace sluice::debezium {

// The stream waits for the heartbeat's query, at most this long.
inline constexpr Duration kHeartbeatQueryTimeout{10'000};

// Makes Debezium's heartbeat records, for the connector's second [[streams]] entry.
class Heartbeat {
 public:
  Heartbeat(const cdc::CaptureSettings& settings, const Context& context) : settings_(settings), context_(context) {}

  // Never true in two polls in a row, so a short interval cannot starve the changes. Call it once per poll.
  [[nodiscard]] bool take_turn();
  // Passes the action query, if any, to `execute`. Its ConnectorError becomes a warning. Send the record with Outbox::send_alone, so that
  // the position does not depend on the heartbeat topic.
  [[nodiscard]] cdc::Event beat(const std::function<void(const std::string&)>& execute);

 private:
  const cdc::CaptureSettings& settings_;
  const Context& context_;
  std::uint64_t due_ns_ = 0;
  bool had_last_poll_ = false;
};

}  // namespace sluice::debezium
