// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/transform/chain.hpp"

namespace sluice::transform {

// Keeps the results of consecutive records beyond the call of a chain's receiver. Not thread-safe.
class ResultBuffer {
 public:
  static constexpr std::size_t kBytesMax = 512U << 10;

  // Copies what does not point into `input` or `topic`, so both must outlive the buffer's content. Once a result would exceed kBytesMax,
  // it and all later ones are ignored.
  void add(const RecordView& input, std::string_view topic, const Transformed& result);
  // Passes the results to `receive`, numbered from `first`. Returns their number.
  std::size_t deliver(std::size_t first, const Chain::Receiver& receive);
  void clear();

 private:
  [[nodiscard]] Bytes kept(Bytes bytes, Bytes input);

  std::vector<Transformed> results_;  // deliver() sets their outputs
  std::vector<std::size_t> output_counts_;
  std::vector<Output> outputs_;
  Arena arena_;
  std::size_t bytes_ = 0;
};

}  // namespace sluice::transform
