// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace sluice::crash {

// Text that a signal handler can build: it never allocates, and drops what does not fit.
class Line {
 public:
  void add(std::string_view text) {
    const std::size_t count = std::min(text.size(), kCapacity - size_);
    std::copy_n(text.data(), count, bytes_.data() + size_);
    size_ += count;
  }
  void add(std::int64_t number, int base = 10) {
    const auto end = std::to_chars(bytes_.data() + size_, bytes_.data() + kCapacity, number, base);
    if (end.ec == std::errc{}) size_ = static_cast<std::size_t>(end.ptr - bytes_.data());
  }
  [[nodiscard]] const char* c_str() const { return bytes_.data(); }
  // Uses one write, so that concurrent output does not split the line.
  void append_to(int file) const { (void)!::write(file, bytes_.data(), size_); }

 private:
  static constexpr std::size_t kCapacity = 1536;

  std::array<char, kCapacity + 1> bytes_{};
  std::size_t size_ = 0;
};

}  // namespace sluice::crash
