// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "core/bus/bus.hpp"

namespace sluice::bus {

// A byte stream awaiting a gather write. Merges small pieces into one segment and references large ones in place.
class WriteBuffer {
 public:
  void copy(Bytes bytes) { tail_.insert(tail_.end(), bytes.begin(), bytes.end()); }

  void append(SharedBytes piece) {
    if (piece.bytes.size() <= kCopyBytesMax) {
      copy(piece.bytes);
      return;
    }
    seal();
    segments_.push_back(std::move(piece));
  }

  void append(ByteVector piece) {
    if (piece.size() <= kCopyBytesMax) {
      copy(piece);
    } else {
      append(share(std::move(piece)));
    }
  }

  [[nodiscard]] bool empty() const { return segments_.empty() && tail_.empty(); }

  // All unconsumed bytes, in order. No segment is empty.
  [[nodiscard]] const std::deque<SharedBytes>& segments() {
    seal();
    return segments_;
  }

  // Drops the first `count` bytes of segments().
  void consume(std::size_t count) {
    while (count > 0 && count >= segments_.front().bytes.size()) {
      count -= segments_.front().bytes.size();
      segments_.pop_front();
    }
    if (count > 0) segments_.front().bytes = segments_.front().bytes.subspan(count);
  }

  [[nodiscard]] static SharedBytes share(ByteVector bytes) {
    const auto owner = std::make_shared<const ByteVector>(std::move(bytes));
    return {.bytes = *owner, .owner = owner};
  }

 private:
  static constexpr std::size_t kCopyBytesMax = 4096;

  void seal() {
    if (!tail_.empty()) segments_.push_back(share(std::exchange(tail_, {})));
  }

  std::deque<SharedBytes> segments_;
  ByteVector tail_;
};

}  // namespace sluice::bus
