// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <sluice/record.hpp>

#include "connectors/lib/kafka/client.hpp"
#include "routes.hpp"
#include "sink_settings.hpp"

namespace sluice::kafka {

struct DeliveryReport {
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR__IN_PROGRESS;
  std::int32_t partition = RD_KAFKA_PARTITION_UA;  // stays unassigned if the client rejected the record
};

// An idempotent producer. Destroy it after an exception, because records may still be queued. [worker]
class Producer {
 public:
  // Connects. Throws ConnectorError.
  Producer(const SinkSettings& settings, const Context& context);

  // Sends the records at `indexes` and waits for one report each. The reports are valid until the next call.
  std::span<const DeliveryReport> send(const Batch& batch, const Routes& routes, std::span<const std::uint32_t> indexes);
  [[nodiscard]] Client& client() { return client_; }

 private:
  rd_kafka_resp_err_t enqueue(rd_kafka_topic_t* topic, std::int32_t partition, const Record& record, DeliveryReport& report);
  void wait_for_reports();

  const SinkSettings& settings_;
  const Context& context_;
  std::vector<DeliveryReport> reports_;  // queued messages point into it
  Client client_;
};

}  // namespace sluice::kafka
