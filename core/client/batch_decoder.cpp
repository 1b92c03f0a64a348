// SPDX-License-Identifier: Apache-2.0
#include "core/client/batch_decoder.hpp"

#include <bit>
#include <utility>

#include "core/log/read/read_buffers.hpp"

namespace sluice::client {
namespace {

constexpr std::size_t kLargeBatchBytes = 64U << 10;

}  // namespace

entry::BatchView::Buffer take_batch_buffer(std::size_t size) {
  if (size < kLargeBatchBytes) return entry::BatchView::new_buffer(size);
  // Rounds up, so that batches of similar size can reuse each other's buffers.
  return log::take_read_buffer(round_up(size, std::bit_floor(size) / 4));
}

Result<entry::BatchView> BatchDecoder::decode(const entry::EntryView& entry) {
  if (entry.header().uncompressed_bytes < kLargeBatchBytes || entry.header().has(entry::flag::kRowBlocks))
    return entry::BatchView::parse(entry);
  const U128 identity = entry.header().identity;
  if (auto frames = find(identity)) return entry::BatchView::from_inflated(entry, std::move(frames));
  SLUICE_TRY(entry::BatchView batch, entry::BatchView::parse(entry, take_batch_buffer));
  const std::lock_guard lock(mutex_);
  recent_[identity.low % recent_.size()] = {identity, batch.inflated()};
  return batch;
}

entry::BatchView::Buffer BatchDecoder::find(U128 identity) {
  const std::lock_guard lock(mutex_);
  const Recent& recent = recent_[identity.low % recent_.size()];
  return recent.identity == identity ? recent.frames.lock() : nullptr;
}

}  // namespace sluice::client
