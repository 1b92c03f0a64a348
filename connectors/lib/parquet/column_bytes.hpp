// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstring>
#include <utility>

namespace sluice::parquet {

// The values of one column, aligned for Arrow. A large buffer is a memory mapping, so it grows without a copy and is freed at once.
// Growing throws std::bad_alloc.
class ColumnBytes {
 public:
  ColumnBytes() = default;
  ColumnBytes(ColumnBytes&& other) noexcept
      : data_(std::exchange(other.data_, nullptr)), size_(std::exchange(other.size_, 0)), capacity_(std::exchange(other.capacity_, 0)) {}
  ~ColumnBytes();

  [[nodiscard]] char* data() const { return data_; }
  [[nodiscard]] std::size_t size() const { return size_; }

  // Returns the end of the values, after which `bytes` more may be written. It is never null.
  char* reserve_more(std::size_t bytes) {
    if (bytes >= capacity_ - size_) grow(size_ + bytes + 1);
    return data_ + size_;
  }
  // Appends the first `count` of `readable` bytes. A constant `readable` saves a call of memcpy.
  void append(const char* bytes, std::size_t count, std::size_t readable) {
    if (readable > 0) std::memcpy(reserve_more(readable), bytes, readable);
    size_ += count;
  }
  // New bytes are zero.
  void resize(std::size_t size) {
    if (size > size_) std::memset(reserve_more(size - size_), 0, size - size_);
    size_ = size;
  }

 private:
  void grow(std::size_t least);

  char* data_ = nullptr;
  std::size_t size_ = 0;
  std::size_t capacity_ = 0;
};

}  // namespace sluice::parquet
