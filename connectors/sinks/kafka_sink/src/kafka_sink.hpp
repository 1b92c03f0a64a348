// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include <sluice/plugin.hpp>

#include "producer.hpp"
#include "sink_settings.hpp"

namespace sluice::kafka {

// Writes each batch to Kafka and waits until all in-sync replicas have it.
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
  void deliver(const Batch& batch, WriteResult& result);

  Config settings_;
  Context& context_;
  NameTemplate topic_template_ = settings_.topic_template();
  std::unique_ptr<Producer> producer_;  // null after a failure, until the next write
};

}  // namespace sluice::kafka
