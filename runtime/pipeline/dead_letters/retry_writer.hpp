// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "runtime/pipeline/dead_letters/retry_progress.hpp"

namespace sluice::pipeline {

// Appends retried records to one partition, atomically with the offsets of their dead letters. The calls block.
class RetryWriter {
 public:
  // Fences the previous writer with this name. `letters` is the incarnation of the dead-letter topic.
  [[nodiscard]] static Result<RetryWriter> begin(const store::Store& store, client::PartitionRef partition, const std::string& name,
                                                 Incarnation letters);

  [[nodiscard]] const RetriedOffsets& stored() const { return stored_; }
  [[nodiscard]] Result<void> add(const RecordView& record) { return batch_.add(record); }
  [[nodiscard]] bool has_records() const { return batch_.count() > 0; }
  // Appends the added records, and adds `retried` to the stored offsets. The writer is unusable after an error.
  [[nodiscard]] Result<client::AppendResult> commit(const RetriedOffsets& retried);

 private:
  RetryWriter() = default;

  store::RecordWriter* writer_ = nullptr;
  client::PartitionRef partition_;
  std::string name_;
  Incarnation letters_;
  Epoch epoch_;
  std::uint64_t sequence_ = 0;
  RetriedOffsets stored_;
  client::AppendBatch batch_;
};

}  // namespace sluice::pipeline
