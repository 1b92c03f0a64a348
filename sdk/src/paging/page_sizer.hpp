// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <exception>
#include <utility>

namespace sluice::detail {

// Halves the page size after a PageTooLarge, and doubles it again after some pages. The caller restarts its listing after each change.
class PageSizer {
 public:
  explicit PageSizer(std::uint32_t size) : full_(size), size_(size) {}

  [[nodiscard]] std::uint32_t size() const { return size_; }

  // Inside the catch block. Returns false if the page cannot shrink.
  [[nodiscard]] bool shrink() {
    if (size_ <= kSizeMin || is_fixed_) return false;
    size_ = std::max(size_ / 2, kSizeMin);
    pages_ = 0;
    too_large_ = std::current_exception();
    return true;
  }

  // Counts a loaded page. The size changes only if the listing `may_restart`.
  void grow(bool may_restart) {
    if (size_ == full_ || ++pages_ < kPagesBeforeGrowth || !may_restart) return;
    size_ = size_ > full_ / 2 ? full_ : 2 * size_;
    pages_ = 0;
  }

  // The position depends on the page size, so a smaller page would skip or repeat items. If the page has shrunk, this restores its size
  // and throws the PageTooLarge.
  void forbid_shrinking() {
    is_fixed_ = true;
    if (std::exchange(size_, full_) != full_) std::rethrow_exception(too_large_);
  }

 private:
  static constexpr std::uint32_t kSizeMin = 2;
  static constexpr std::uint64_t kPagesBeforeGrowth = 10;

  std::uint32_t full_;
  std::uint32_t size_;
  std::uint64_t pages_ = 0;  // since the last change
  bool is_fixed_ = false;
  std::exception_ptr too_large_;
};

}  // namespace sluice::detail
