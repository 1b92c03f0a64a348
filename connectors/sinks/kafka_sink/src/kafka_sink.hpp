// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <sluice/plugin.hpp>

#include "producer.hpp"
#include "sink_settings.hpp"

namespace sluice::kafka {

// Writes each batch to Kafka and waits until all in-sync replicas have it.
//
// The Kafka timestamp is the source's event time, or else the time when the log stored the record. Records without a key are spread over
// the partitions. A record cannot choose a topic whose name starts with an underscore, which marks Kafka's internal topics. `sluice doctor`
// can check only a topic without placeholders. librdkafka never frees a topic, so each worker reconnects after writing to 1,000 different
// ones.
class KafkaSink final : public Sink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{
      .id = "kafka_sink", .summary = "Writes records to Apache Kafka topics.", .parallel = true, .bulk = true};

  KafkaSink(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open() override;
  void write(const Batch& batch, WriteResult& result) override;
  void close() override { producer_.reset(); }

 private:
  enum class TopicState : std::uint8_t { kUntried, kWritten, kRefused };

  void connect();
  void check_topic();
  void deliver(const Batch& batch, WriteResult& result);
  // Returns the records to send next: up to `window` from `next` on, or one record alone if its topic might refuse it.
  std::vector<std::uint32_t> select(const Routes& routes, const std::vector<bool>& done, std::uint32_t next, std::size_t window);
  [[noreturn]] void fail_at(const std::string& topic, rd_kafka_resp_err_t error);

  Config settings_;
  Context& context_;
  NameTemplate topic_template_ = settings_.topic_template();
  std::map<std::string, TopicState> topics_;  // of this producer
  std::unique_ptr<Producer> producer_;        // null after a failure, until the next write
};

}  // namespace sluice::kafka
