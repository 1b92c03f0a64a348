// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include <sluice/abi/record.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/sink/lane.hpp"
#include "runtime/plugin/sink_instance.hpp"
#include "runtime/transform/events/event_rule.hpp"

namespace sluice::pipeline {

// Lays ABI records over a lane's batch: views only, in memory that is used again and again. Valid until the next fill(). Worker thread.
class SinkBatch {
 public:
  // `events` is null if the sink takes payloads as they are. Only fill() uses it.
  SinkBatch(U128 cluster_id, transform::EventRule* events) : cluster_id_(cluster_id), events_(events) {}

  // `origins`: of redriven records, by their offset in the dead letter topic.
  [[nodiscard]] const sluice_batch& fill(const plugin::Assignment& to, const LaneBatch& batch,
                                         const std::map<Offset, DeadLetterReason>& origins);
  // Empty unless the batch consists of row blocks.
  [[nodiscard]] std::span<const sluice_row_range> ranges() const { return ranges_; }

 private:
  void add_event(std::string_view topic, const client::LogRecord& from, const RecordView& content, std::string_view routed_topic = {});
  void add_record(const client::LogRecord& from, const RecordView& content, std::string_view routed_topic = {});
  void lay_headers();
  void lay_origins(const std::map<Offset, DeadLetterReason>& origins);

  U128 cluster_id_;
  transform::EventRule* events_;
  transform::Arena event_payloads_;
  sluice_batch batch_{};
  std::vector<sluice_record> records_;
  std::vector<sluice_header> headers_;
  std::vector<sluice_row_range> ranges_;
  std::vector<sluice_origin> origins_;
};

}  // namespace sluice::pipeline
