// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <mutex>

#include "core/entry/batch.hpp"

namespace sluice::client {

// Returns memory for a batch, from the pool of read buffers if it is large.
[[nodiscard]] entry::BatchView::Buffer take_batch_buffer(std::size_t size);

// Parses batches for readers. Reads that overlap in time share the decompressed frames of a large batch, so reading it in small parts does
// not multiply its memory. Thread-safe.
class BatchDecoder {
 public:
  // Errors: as entry::BatchView::parse.
  [[nodiscard]] Result<entry::BatchView> decode(const entry::EntryView& entry);

 private:
  struct Recent {
    U128 identity{};
    std::weak_ptr<std::byte[]> frames{};
  };

  [[nodiscard]] entry::BatchView::Buffer find(U128 identity);

  std::mutex mutex_;
  std::array<Recent, 256> recent_{};  // indexed by identity
};

}  // namespace sluice::client
