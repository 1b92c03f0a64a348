// SPDX-License-Identifier: Apache-2.0
// Debezium's signals, from a table or from a topic. They request snapshots.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/connector/action.hpp>
#include <sluice/context.hpp>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/debezium/losses.hpp"

namespace sluice::debezium {

struct Signal {
  std::string id = {};
  std::string type = {};  // empty if the record is malformed
  std::string data = {};  // JSON

  // Returns the signal if `row` was inserted into the signal table.
  [[nodiscard]] static std::optional<Signal> of_insert(const cdc::DebeziumSettings& settings, std::string_view schema,
                                                       std::string_view table, const cdc::Tuple& row);

  // Returns the positions of the tables to read again. A signal that cannot be carried out selects none, and raises a lasting warning.
  [[nodiscard]] std::vector<std::size_t> select(const std::vector<TableId>& captured, const Context& context) const;
};

// The host calls this action; runtime/pipeline/source/topic_signals.hpp has the protocol.
inline constexpr Action kTopicSignals{"topic_signals", "Takes records of the signal topic from the daemon", ActionKind::kInstance, true};

// The arguments of kTopicSignals.
struct TopicSignals {
  std::string cursor = {};           // to be stored together with the signals' effects; empty if the host only asks for the topic
  std::vector<Signal> signals = {};  // those with the connector's prefix as their key

  [[nodiscard]] static TopicSignals parse(const cdc::CaptureSettings& settings, std::string_view arguments);
  [[nodiscard]] static std::string response(const cdc::CaptureSettings& settings, std::string_view cursor);
};

}  // namespace sluice::debezium
