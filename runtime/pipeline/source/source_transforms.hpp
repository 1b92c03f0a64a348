// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <vector>

#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/source/source_batch.hpp"

namespace sluice::pipeline {

// Collects the records of one poll, then passes them through the transforms into a SourceBatch. Worker thread only.
//
// A poll must fit into one log entry with its state. If the output is too large for that, the poll is nacked and the next is smaller.
class SourceTransforms final : public plugin::RecordSink {
 public:
  SourceTransforms(RecordTransformer& transformer, SourceBatch& batch, std::uint32_t records_max)
      : transformer_(transformer), batch_(batch), configured_max_(records_max), records_max_(records_max) {}

  // The limit for the next poll.
  [[nodiscard]] std::uint32_t records_max() const { return records_max_; }
  // Replaces SourceBatch::take(). The counts in the result are of input records.
  [[nodiscard]] PolledRecords take();

  [[nodiscard]] plugin::AppendAnswer append(const RecordView& record, std::uint32_t output,
                                            std::optional<PartitionIndex> partition) override;
  [[nodiscard]] plugin::AppendAnswer refuse(const RecordView& record, std::uint32_t output, const plugin::Outcome& why) override {
    return batch_.refuse(record, output, why);
  }
  [[nodiscard]] plugin::CallResult<std::uint32_t> route(std::uint32_t output, std::string_view topic) override;

 private:
  struct Input {
    Record record;
    std::uint32_t output = 0;
    std::optional<PartitionIndex> partition{};
  };

  // False if the batch is full or the connector must stop.
  [[nodiscard]] bool store(const Input& input, const RecordOutputs& outputs);

  RecordTransformer& transformer_;
  SourceBatch& batch_;
  std::uint32_t configured_max_;
  std::uint32_t records_max_;
  std::vector<Input> inputs_;
  std::map<std::uint32_t, std::uint32_t> routed_from_;  // output that the plugin routed to -> configured output
};

}  // namespace sluice::pipeline
