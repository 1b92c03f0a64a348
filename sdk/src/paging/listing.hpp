// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/paging/bookmark.hpp>
#include <sluice/paging/page.hpp>
#include <sluice/paging/source.hpp>

#include "source_position.hpp"

namespace sluice::detail {

inline constexpr const char* kOrderCode = "paging.order";
// A back end that caps the page size is assumed to allow at least this many items.
inline constexpr std::size_t kSmallestPageCap = 10;

// A back end may cap its pages below the requested size, so the largest page so far may be full too.
class PageSizes {
 public:
  explicit PageSizes(std::size_t limit) : limit_(limit) {}

  void observe(std::size_t size) { largest_ = std::max(largest_, size); }
  // A page of this size was followed by further items.
  void observe_cap(std::size_t size) {
    if (size >= kSmallestPageCap) cap_ = size;
  }
  [[nodiscard]] bool is_full(std::size_t size) const { return size >= std::min(limit_, cap_); }
  [[nodiscard]] bool is_short(std::size_t size) const { return size < std::max(kSmallestPageCap, largest_ / 2); }
  [[nodiscard]] bool may_be_full(std::size_t size) const { return is_full(size) || (size >= kSmallestPageCap && size == largest_); }

 private:
  std::size_t limit_;
  std::size_t cap_ = SIZE_MAX;
  std::size_t largest_ = 0;
};

struct LoadedPage {
  std::vector<Item> items = {};  // the new ones, in the order of emission
  bool is_idle = false;          // the next request waits for the poll interval
};

// Decides which page to request next, which of its items are new, and how emitting them moves the position.
class Listing {
 public:
  Listing() = default;
  Listing(const Listing&) = delete;
  Listing& operator=(const Listing&) = delete;
  virtual ~Listing() = default;

  // Requests the page at `position`. It may change `position` without passing an item, even if it throws.
  [[nodiscard]] virtual LoadedPage load(SourcePosition& position) = 0;
  // Passes the next item of the loaded page.
  virtual void advance(SourcePosition& position, const Item& item) const = 0;
  // Passes the end of the loaded page.
  virtual void finish_page(SourcePosition& position) const = 0;
};

class LookbackMemory;
class TokenTrail;

using FetchPage = std::function<Page(const PageRequest&)>;
using FetchChildren = std::function<Page(const ChildRequest&)>;

[[nodiscard]] std::unique_ptr<Listing> make_oldest_first_listing(Context& context, std::uint32_t page_size, FetchPage fetch);
[[nodiscard]] std::unique_ptr<Listing> make_newest_first_listing(Context& context, std::uint32_t page_size, FetchPage fetch);
[[nodiscard]] std::unique_ptr<Listing> make_bookmark_listing(const PagingOptions& options, TokenTrail& trail, FetchPage fetch);
[[nodiscard]] Bookmark to_bookmark(const PagePosition& position);
[[nodiscard]] PagePosition to_position(const Bookmark& bookmark);
// Makes `inner` find items that appear up to `lookback` after its cursor has passed them.
[[nodiscard]] std::unique_ptr<Listing> with_lookback(std::unique_ptr<Listing> inner, Context& context, const PagingOptions& options,
                                                     Duration lookback, LookbackMemory& memory, FetchPage fetch);
// Reads SourcePosition::children, which must not be empty. `fetch_parents` shows whether the back end answers at all.
[[nodiscard]] std::unique_ptr<Listing> make_child_listing(Context& context, std::uint32_t page_size, FetchChildren fetch,
                                                          FetchPage fetch_parents);

// Throws unless the page's cursors are sorted and have the kind of the stored one. Emitting an unsorted page would move the cursor past
// items that were not read.
void check_cursor_order(const std::vector<Item>& items, const std::optional<Cursor>& stored, bool newest_first);

// How back ends refuse a stale token, or a cursor that they do not know.
[[nodiscard]] bool rejects_position(const OutcomeError& error);

// Decides whether a page was full if no response can show it: back ends cap their pages at round numbers.
[[nodiscard]] inline bool is_usual_cap(std::size_t size) {
  return size > 5000 ? size % 5000 == 0 : size % 10 == 0 || size % 25 == 0;
}

// Whether a listing of `size` items gets a token if the page is smaller. A page without a token is then the last one.
[[nodiscard]] bool has_page_tokens(std::size_t size, const FetchPage& fetch);

// kPossiblyFull: the back end lists nothing but this page.
enum class Fullness : std::uint8_t { kFull, kPossiblyFull, kNotFull };
using FetchFrom = std::function<Page(const std::optional<Cursor>&)>;

// Whether a page of `size` items that all have the time of `tie` was full. `sign` is 1 if the times ascend, and -1 if they descend.
[[nodiscard]] Fullness fullness_of_ties(PageSizes& sizes, std::size_t size, const Cursor& tie, int sign, const FetchFrom& fetch_from);

// The author has promised that no other item has this item's cursor.
[[nodiscard]] bool claims_unique_cursor(const Item& item);

}  // namespace sluice::detail
