// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <vector>

#include <sluice/abi/record.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/sink/lane.hpp"
#include "runtime/plugin/sink_instance.hpp"

namespace sluice::pipeline {

// Lays ABI records over a lane's batch: views only, in memory that is used again and again. Valid until the next fill(). Worker thread.
class SinkBatch {
 public:
  explicit SinkBatch(U128 cluster_id) : cluster_id_(cluster_id) {}

  // `origins`: of redriven records, by their offset in the dead letter topic.
  [[nodiscard]] const sluice_batch& fill(const plugin::Assignment& to, const LaneBatch& batch,
                                         const std::map<Offset, DeadLetterReason>& origins);
  // Empty unless the batch consists of row blocks.
  [[nodiscard]] std::span<const sluice_row_range> ranges() const { return ranges_; }

 private:
  void add_record(const client::LogRecord& from, const RecordView& content, std::string_view routed_topic = {});
  void lay_headers();
  void lay_origins(const std::map<Offset, DeadLetterReason>& origins);

  U128 cluster_id_;
  sluice_batch batch_{};
  std::vector<sluice_record> records_;
  std::vector<sluice_header> headers_;
  std::vector<sluice_row_range> ranges_;
  std::vector<sluice_origin> origins_;
};

}  // namespace sluice::pipeline
