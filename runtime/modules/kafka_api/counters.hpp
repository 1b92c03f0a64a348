// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

namespace sluice::kafka_api {

// The listener's metrics.
struct Counters {
  std::atomic<std::uint64_t> connections{0};
  std::atomic<std::uint64_t> rejected_connections{0};
  std::atomic<std::uint64_t> received_bytes{0};
  std::atomic<std::uint64_t> sent_bytes{0};
  std::atomic<std::uint64_t> produced_records{0};
  std::atomic<std::uint64_t> rejected_batches{0};

  // In Prometheus' text format.
  [[nodiscard]] std::string expose() const;
};

}  // namespace sluice::kafka_api
