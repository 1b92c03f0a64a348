// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <exception>
#include <string_view>
#include <utility>

#include <sluice/paging/page.hpp>

namespace sluice::detail {

// Halves the page size after a PageTooLarge, and doubles it again after some pages. The caller restarts its listing after each change.
class PageSizer {
 public:
  explicit PageSizer(std::uint32_t size) : full_(size), size_(size) {}

  [[nodiscard]] std::uint32_t size() const { return size_; }

  // Inside the catch block. Returns false if the page cannot shrink.
  [[nodiscard]] bool shrink() {
    if (size_ <= kSizeMin || has_numbers_) return false;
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

  // A stored token of digits may be a page number, which would skip items once the size is restored. If a smaller page has one, this
  // restores the size and throws the PageTooLarge.
  void check_stored_tokens(std::string_view token, const Page& page) {
    if (!is_number(token) && !is_number(page.next_token)) return;
    has_numbers_ = true;
    if (std::exchange(size_, full_) != full_) std::rethrow_exception(too_large_);
  }

 private:
  static constexpr std::uint32_t kSizeMin = 2;
  static constexpr std::uint64_t kPagesBeforeGrowth = 10;

  static bool is_number(std::string_view token) {
    return !token.empty() && token.find_first_not_of("0123456789") == std::string_view::npos;
  }

  std::uint32_t full_;
  std::uint32_t size_;
  std::uint64_t pages_ = 0;  // since the last change
  bool has_numbers_ = false;
  std::exception_ptr too_large_;
};

}  // namespace sluice::detail
