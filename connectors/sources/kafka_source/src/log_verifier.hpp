// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "connectors/lib/kafka/client.hpp"
#include "positions.hpp"
#include "source_settings.hpp"

namespace sluice::kafka {

// Detects a recreated topic by reading each partition's fingerprinted record again, with a second consumer. This works without topic IDs,
// which librdkafka 2.0 does not expose, and also detects a truncated log. [worker]
class LogVerifier {
 public:
  struct Findings {
    std::vector<Position*> replaced;
    std::vector<Position*> unverified;  // the source was away, and neither a topic ID nor a record identifies the log
  };

  LogVerifier(const SourceSettings& settings, Positions& positions, const Context& context)
      : settings_(settings), positions_(positions), context_(context) {}

  // Starts to verify these partitions. One without a fingerprint gets that of a record before its offset. Connects on first use.
  void start(std::span<Position* const> partitions, bool after_absence);
  // Handles the responses, waiting up to `wait_ms` for the first.
  [[nodiscard]] Findings poll(int wait_ms);
  [[nodiscard]] bool is_idle() const { return probes_.empty(); }

 private:
  struct Probe {
    Fingerprint expected;
    Fingerprint successor;  // its records were read before the probe began, so they belong to the verified log
    std::int64_t offset = 0;
    bool after_absence = false;
  };

  [[nodiscard]] static bool is_inconclusive(const Position& position, const Probe& probe, const rd_kafka_message_t& response);
  // Returns false if the log was replaced.
  bool conclude(Position& position, const Probe& probe, const rd_kafka_message_t& response);

  const SourceSettings& settings_;
  Positions& positions_;
  const Context& context_;
  std::map<Position*, Probe> probes_;
  std::optional<Client> client_;
};

}  // namespace sluice::kafka
