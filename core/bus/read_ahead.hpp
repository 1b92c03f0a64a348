// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"

namespace sluice::bus {

// One non-blocking read. Returns 0 if no bytes are available now. End of stream is an error.
using ByteSource = std::function<Result<std::size_t>(MutableBytes destination)>;

// Serves many small reads from one socket read. Starts with capacity 0, which passes every read through.
class ReadAhead {
 public:
  explicit ReadAhead(ByteSource source) : source_(std::move(source)) {}

  void set_capacity(std::size_t capacity) {
    SLUICE_ASSERT(begin_ == end_, "{} bytes are unread", end_ - begin_);
    buffer_.resize(capacity);
  }

  // Behaves as a ByteSource. Calls the source at most once, and only if the buffer is empty.
  [[nodiscard]] Result<std::size_t> read(MutableBytes destination) {
    if (begin_ == end_) {
      if (destination.size() >= buffer_.size()) return source_(destination);
      SLUICE_TRY(end_, source_(buffer_));
      begin_ = 0;
    }
    const std::size_t count = std::min(destination.size(), end_ - begin_);
    std::copy_n(buffer_.data() + begin_, count, destination.data());
    begin_ += count;
    return count;
  }

 private:
  ByteSource source_;
  ByteVector buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace sluice::bus
