// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parallel/result_buffer.hpp"

namespace sluice::transform {

Bytes ResultBuffer::kept(Bytes bytes, Bytes input) {
  return bytes.data() == input.data() ? bytes : as_bytes(arena_.copy(as_text(bytes)));
}

void ResultBuffer::add(const RecordView& input, std::string_view topic, const Transformed& result) {
  for (const Output& output : result.outputs) {
    const RecordView& record = output.record;
    bytes_ += sizeof(Output) + output.topic.size() + record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size() +
              record.headers.encoded().size();
  }
  if (bytes_ > kBytesMax) return;
  for (const Output& output : result.outputs) {
    Output& copy = outputs_.emplace_back(output);
    RecordView& record = copy.record;
    if (record.key) record.key = kept(*record.key, input.key.value_or(Bytes()));
    if (record.payload) record.payload = kept(*record.payload, input.payload.value_or(Bytes()));
    record.headers = HeadersView::from_checked(kept(record.headers.encoded(), input.headers.encoded()));
    copy.topic = as_text(kept(as_bytes(output.topic), as_bytes(topic)));
  }
  results_.push_back(result);
  output_counts_.push_back(result.outputs.size());
}

std::size_t ResultBuffer::deliver(std::size_t first, const Chain::Receiver& receive) {
  std::span<const Output> rest = outputs_;
  for (std::size_t i = 0; i < results_.size(); ++i) {
    results_[i].outputs = rest.first(output_counts_[i]);
    rest = rest.subspan(output_counts_[i]);
    receive(first + i, results_[i]);
  }
  return results_.size();
}

void ResultBuffer::clear() {
  results_.clear();
  output_counts_.clear();
  outputs_.clear();
  arena_.reset();
  bytes_ = 0;
}

}  // namespace sluice::transform
