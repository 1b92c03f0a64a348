// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <span>
#include <utility>

#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/plugin.hpp>

#include "back_end.hpp"
#include "settings.hpp"

namespace sink_template_connector {

// Joins the settings and the back end to sluice::ChunkedSink, which splits batches, reports progress and isolates rejected records.
class SinkTemplate : public sluice::ChunkedSink {
 public:
  using Config = Settings;
  static constexpr sluice::Descriptor kDescriptor{.id = "sink_template", .summary = "Describe this sink here"};

  SinkTemplate(Config config, sluice::Context& context);

  void open() override;

 protected:
  void push(const sluice::Batch& batch, std::span<const sluice::Record> records) override;

  // Lets a test replace the real back end.
  void use(std::unique_ptr<BackEnd> back_end) { back_end_ = std::move(back_end); }

 private:
  Settings settings_;
  std::unique_ptr<BackEnd> back_end_;
};

}  // namespace sink_template_connector
