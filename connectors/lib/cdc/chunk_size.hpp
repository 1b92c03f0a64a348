// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>

namespace sluice::cdc {

// Sizes the reads of one table's snapshot from its recent rows. A chunk is the result of one query. A request has the queries of several
// consecutive chunks, so that the server starts the next chunk without waiting for the client.
class ChunkSize {
 public:
  static constexpr std::size_t kChunkBytesAim = 2U << 20U;
  static constexpr std::size_t kRequestBytesMax = 6U << 20U;  // a reader that buffers a request abandons it here
  static constexpr std::size_t kRequestChunksMax = 8;

  // `first_rows` applies until the size of the rows is known.
  explicit ChunkSize(std::size_t first_rows) : fitting_rows_(first_rows) {}

  void observe(std::size_t rows, std::size_t bytes) {
    if (rows == 0 || bytes == 0) return;
    fitting_rows_ = std::max<std::size_t>(1, kChunkBytesAim * rows / bytes);
    is_measured_ = true;
  }

  // The rows of the next chunk, at most `limit`.
  [[nodiscard]] std::size_t rows(std::size_t limit) const { return std::min(fitting_rows_, limit); }
  // How many chunks of `rows` rows the next request should have. `requests` is the number that can be in memory at once.
  [[nodiscard]] std::size_t chunks(std::size_t rows, std::size_t requests = 1) const {
    constexpr std::size_t kLargeRequestsMax = 5;  // more requests get half the size, which bounds their memory
    const std::size_t fitting = requests <= kLargeRequestsMax ? 2 * fitting_rows_ : fitting_rows_;
    return is_measured_ ? std::clamp<std::size_t>(fitting / rows, 1, kRequestChunksMax) : 1;
  }

 private:
  std::size_t fitting_rows_;  // in kChunkBytesAim
  bool is_measured_ = false;
};

}  // namespace sluice::cdc
