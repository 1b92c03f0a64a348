// SPDX-License-Identifier: Apache-2.0
#include "sink_template.hpp"

namespace sink_template_connector {

SinkTemplate::SinkTemplate(Config config, sluice::Context& context)
    : ChunkedSink(context, {.max_records = config.max_records, .max_bytes = config.max_bytes}),
      settings_(std::move(config)),
      back_end_(make_back_end(settings_, context)) {}

void SinkTemplate::open() {
  const sluice::RetryPolicy policy = settings_.connect.policy();
  sluice::check_connectivity(context(), policy, [this] { back_end_->connect(); });
}

void SinkTemplate::push(const sluice::Batch& batch, std::span<const sluice::Record> records) {
  back_end_->push(batch, records);
}

}  // namespace sink_template_connector
