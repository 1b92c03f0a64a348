// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/state_patcher.hpp"

#include <utility>

namespace sluice::pipeline {
namespace {

constexpr std::size_t kPatchedStateBytesMin = 1024;

}  // namespace

Result<void> StatePatcher::set_state(client::AppendBatch& batch, client::PartitionRef to, Epoch epoch, const client::SourceState& current,
                                     const client::SourceState& next) const {
  const client::SourceState* base = to == current_in_ ? &current : nullptr;
  if (const auto earlier = earlier_.find(to); earlier != earlier_.end()) base = &earlier->second;
  if (base == nullptr || next.bytes.size() < kPatchedStateBytesMin) return batch.set_state(next, epoch);
  return batch.set_state_after(*base, next, epoch);
}

void StatePatcher::stored(client::PartitionRef to, client::SourceState replaced) {
  if (current_in_ && current_in_ != to && replaced.bytes.size() >= kPatchedStateBytesMin) earlier_[*current_in_] = std::move(replaced);
  earlier_.erase(to);
  current_in_ = to;
}

}  // namespace sluice::pipeline
