// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <vector>

#include "codec/value/value.hpp"
#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/source/source_batch.hpp"

namespace sluice::pipeline {

// Collects the records of one poll, then passes them through the transforms into a SourceBatch. Worker thread only.
//
// A poll must fit into one log entry with its state. If the output is too large for that, the poll is nacked and the next is smaller.
class SourceTransforms final : public plugin::RecordSink {
 public:
  // Polls start at `usual_max` records, and grow to `grown_max` while their records are small.
  // With `only_splits`, the records before a poll's first array go straight to the batch.
  SourceTransforms(RecordTransformer& transformer, SourceBatch& batch, std::uint32_t usual_max, std::uint32_t grown_max, bool only_splits)
      : transformer_(transformer),
        batch_(batch),
        usual_max_(usual_max),
        grown_max_(grown_max),
        records_max_(usual_max),
        only_splits_(only_splits) {}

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
    std::uint32_t output = 0;
    std::optional<PartitionIndex> partition{};
  };

  [[nodiscard]] std::uint32_t configured_output(std::uint32_t output) const;
  // False if the batch is full or the connector must stop.
  [[nodiscard]] bool store(std::size_t index, const OutputViews& outputs);
  // `bytes` is the larger of the input and the output of a poll with `records`.
  void resize_polls(std::size_t records, std::uint64_t bytes);

  RecordTransformer& transformer_;
  SourceBatch& batch_;
  std::uint32_t usual_max_;
  std::uint32_t grown_max_;
  std::uint32_t records_max_;
  bool only_splits_;
  std::uint32_t passed_ = 0;  // records of this poll that went straight to the batch
  std::vector<Input> inputs_;
  std::vector<RecordView> records_;        // one per input
  std::vector<std::string_view> streams_;  // of the configured outputs
  std::vector<std::string_view> topics_;
  transform::Arena arena_;  // holds the bytes of records_
  std::uint64_t input_bytes_ = 0;
  std::map<std::uint32_t, std::uint32_t> routed_from_;  // output that the plugin routed to -> configured output
};

}  // namespace sluice::pipeline
