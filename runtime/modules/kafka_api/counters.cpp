// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/counters.hpp"

#include "runtime/api/metrics/families.hpp"

namespace sluice::kafka_api {

std::string Counters::expose() const {
  metrics::Families out;
  out.add(out.gauge("sluice_kafka_api_connections", "Open connections of Kafka clients."), {}, connections.load());
  out.add(out.counter("sluice_kafka_api_rejected_connections_total", "Connections that the Kafka listener closed because of an error."), {},
          rejected_connections.load());
  out.add(out.counter("sluice_kafka_api_received_bytes_total", "Bytes of requests from Kafka clients."), {}, received_bytes.load());
  out.add(out.counter("sluice_kafka_api_sent_bytes_total", "Bytes of responses to Kafka clients."), {}, sent_bytes.load());
  out.add(out.counter("sluice_kafka_api_produced_records_total", "Records acknowledged to Kafka producers."), {}, produced_records.load());
  out.add(out.counter("sluice_kafka_api_rejected_batches_total", "Produced batches that failed and that their producer will not retry."),
          {}, rejected_batches.load());
  return out.text();
}

}  // namespace sluice::kafka_api
