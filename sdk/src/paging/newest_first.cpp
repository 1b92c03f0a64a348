// SPDX-License-Identifier: Apache-2.0
// A listing that is read in passes, each from the newest item down to the watermark.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "listing.hpp"
#include "token_trail.hpp"
#include "watermark.hpp"

namespace sluice::detail {
namespace {

constexpr std::string_view kTiedPageHint = "raise page_size, set Page::next_token, or ask for (time, id) < before";

// What a response held before its known items were removed.
struct ListedRange {
  std::size_t size = 0;
  std::optional<Cursor> first = {};
  std::optional<Cursor> last = {};
};

ListedRange listed_range(const std::vector<Item>& items) {
  ListedRange range{.size = items.size()};
  for (const Item& item : items) {
    if (!item.cursor && item.problem.empty()) {
      throw FatalError("paging.cursor_kind", "an item of a newest-first listing has no cursor",
                       {.hint = "give each item the number, time or id by which the back end sorts"});
    }
    if (!item.cursor) continue;
    if (!range.first) range.first = item.cursor;
    range.last = item.cursor;
  }
  return range;
}

bool has_item_with_cursor(const std::vector<Item>& items) {
  return std::ranges::any_of(items, [](const Item& item) { return item.cursor.has_value(); });
}

class NewestFirstListing final : public Listing {
 public:
  NewestFirstListing(Context& context, std::uint32_t page_size, FetchPage fetch)
      : page_size_(page_size), fetch_(std::move(fetch)), trail_(context), sizes_(page_size) {}

  LoadedPage load(SourcePosition& position) override {
    const bool is_first_page = !position.pass;
    FeedPass pass = position.pass.value_or(FeedPass{});
    if (is_first_page) has_found_items_ = false;
    if (pass.page_token.empty()) trail_.restart();
    Page page = fetch_at(position, pass);
    const ListedRange listed = listed_range(page.items);
    check_cursor_order(page.items, pass.top.cursor ? pass.top.cursor : position.mark.cursor, /*newest_first=*/true);
    check_top(position.mark, pass, listed);
    sizes_.observe(listed.size);
    Turn turn = trail_.turn(pass.page_token, page);
    if (turn == Turn::kStuck) return stay_at(position);
    uses_tokens_ = uses_tokens_ || !page.next_token.empty();
    if (uses_tokens_ || listed.size > unpaged_size_) unpaged_size_ = 0;

    bool is_last = cut_at_watermark(page.items, position.mark) || page.caught_up;
    if (!pass.oldest.cursor) pass.top = top_of(page.items);
    pass.skips = must_skip(page.items, pass);
    const FeedPass start = pass;
    if (pass.skips) page.items.clear();
    drop_passed(page.items, pass.oldest);
    for (const Item& item : page.items) {
      if (item.cursor) descend(pass, item);
    }
    drop_known(page.items, position.mark);
    // An unreadable item without a cursor would be reported in every pass.
    if (!has_item_with_cursor(page.items)) page.items.clear();
    has_found_items_ = has_found_items_ || !page.items.empty();
    // The page holds only known ties of the watermark. Further ones are looked for once, and again when a newer item arrives.
    if (is_first_page && page.items.empty() && listed.first) {
      is_last = is_last || are_ties_checked_ || (page.next_token.empty() && !sizes_.may_be_full(listed.size));
    }
    if (turn == Turn::kNext) pass.page_token = page.next_token;
    if (!is_last && turn == Turn::kEnd) turn = turn_by_cursor(pass, position.mark, listed, !page.items.empty());
    if (turn == Turn::kStuck) return stay_at(position);
    if (unpaged_size_ == 0) trail_.clear_stuck();
    is_last = is_last || turn == Turn::kEnd;
    if (is_last && pass.skips) {
      // The oldest emitted items are gone, so the skipped ones may include new ones. The pass starts again.
      is_reversed_ = false;
      end_ = {.mark = position.mark};
      return {};
    }
    const bool must_wait = trail_.must_wait(!is_last && listed.size == 0);
    are_ties_checked_ = is_last && !has_found_items_;

    is_reversed_ = is_first_page && is_last;
    if (is_reversed_) {
      std::ranges::reverse(page.items);
      return {.items = std::move(page.items), .is_idle = true};
    }
    position.pass = start;
    end_ =
        is_last ? SourcePosition{.mark = merge_watermarks(pass.top, position.mark)} : SourcePosition{.mark = position.mark, .pass = pass};
    // Items may have moved to the top during a pass of several pages, so another pass follows at once.
    return {.items = std::move(page.items), .is_idle = must_wait || are_ties_checked_};
  }

  void advance(SourcePosition& position, const Item& item) const override {
    if (!item.cursor) return;
    if (is_reversed_) return move_bound(position.mark, item);
    descend(*position.pass, item);
    if (position.pass->page_token.empty()) position.pass->before = item.cursor;
  }

  void finish_page(SourcePosition& position) const override {
    if (is_reversed_) return;
    position.mark = end_.mark;
    position.pass = end_.pass;
  }

 private:
  // The same page is requested again after the poll interval.
  LoadedPage stay_at(const SourcePosition& position) {
    is_reversed_ = false;
    end_ = position;
    return {.is_idle = true};
  }

  Page fetch_at(SourcePosition& position, const FeedPass& pass) {
    const auto fetch_token = [&](const std::string& token) {
      return fetch_({.after = position.mark.cursor, .page_token = token, .limit = page_size_, .before = pass.before});
    };
    try {
      Page page = fetch_token(pass.page_token);
      trail_.check_unbroken(pass.page_token, page, fetch_token);
      return page;
    } catch (const OutcomeError& error) {
      trail_.note_failure(error);
      if (!position.pass || !rejects_position(error)) throw;
      // The cursor replaces a rejected token. If it is rejected too, the pass starts again at the top.
      position.pass->before = pass.page_token.empty() ? std::nullopt : pass.oldest.cursor;
      position.pass->page_token.clear();
      position.pass->skips = false;
      throw;
    }
  }

  // An item above the start of the pass has just arrived, or else the pages ascend and no pass would ever emit it.
  void check_top(const PagePosition& mark, const FeedPass& pass, const ListedRange& listed) {
    if (pass.page_token.empty() || !pass.top.cursor || !listed.first || listed.first->value() <= pass.top.cursor->value()) return;
    const ListedRange top = listed_range(fetch_({.after = mark.cursor, .limit = page_size_}).items);
    if (!top.first || top.first->value() >= listed.first->value()) return;
    throw ConnectorError(kOrderCode,
                         "the first page begins at " + top.first->to_string() + ", but a later page has " + listed.first->to_string(),
                         {.hint = "PagingOptions::newest_first is set, so make fetch ask for descending order of the cursor"});
  }

  // Points the pass at the page before this one's last item, and returns whether it continues there.
  Turn turn_by_cursor(FeedPass& pass, const PagePosition& mark, const ListedRange& listed, bool has_new_items) {
    if (!pass.page_token.empty() || !listed.last) return Turn::kEnd;
    const std::size_t previous_size = std::exchange(previous_size_, listed.size);
    const std::optional<Cursor> before = std::exchange(pass.before, listed.last);
    if (!before) return Turn::kNext;
    if (has_new_items) sizes_.observe_cap(previous_size);
    if (has_new_items || (listed.last != before && listed.last->value() <= before->value())) return Turn::kNext;
    if (!sizes_.may_be_full(listed.size) || uses_tokens_ || listed.size == 1) return Turn::kEnd;
    uses_tokens_ = has_page_tokens(listed.size, fetch_);
    if (uses_tokens_) return Turn::kEnd;
    if (before->kind() == Cursor::Kind::kTimestamp && listed.first->value() == before->value())
      return turn_at_ties(mark, *before, listed.size);
    const bool misses_watermark = mark.cursor && (before->kind() == Cursor::Kind::kOpaque || listed.last->value() > mark.cursor->value());
    if (sizes_.is_full(listed.size) || is_usual_cap(listed.size) || misses_watermark) {
      unpaged_size_ = listed.size;
      trail_.set_stuck(Severity::kWarning, "a full page came again without a token, so older items may have been missed",
                       "make fetch send PageRequest::before or set Page::next_token; on the last page, it can set Page::caught_up");
    }
    return Turn::kEnd;
  }

  Turn turn_at_ties(const PagePosition& mark, const Cursor& before, std::size_t size) {
    const auto fetch_before = [&](const std::optional<Cursor>& cursor) {
      return fetch_({.after = mark.cursor, .limit = page_size_, .before = cursor});
    };
    const Fullness fullness = fullness_of_ties(sizes_, size, before, -1, fetch_before);
    if (fullness == Fullness::kFull) {
      throw ConnectorError(kStuckCode, "a full page shares the timestamp of " + before.to_string() + ", so older items cannot be reached",
                           {.hint = std::string(kTiedPageHint)});
    }
    if (fullness == Fullness::kNotFull) return Turn::kEnd;
    // The pass stays open. The first newer item shows whether a page can be larger.
    trail_.set_stuck(Severity::kWarning,
                     "all " + std::to_string(size) +
                         " listed items share one time, so further ones are unreachable if that is the back end's page limit",
                     std::string(kTiedPageHint) + "; if the page was not full, set Page::caught_up");
    return Turn::kStuck;
  }

  std::uint32_t page_size_;
  FetchPage fetch_;
  TokenTrail trail_;
  bool is_reversed_ = false;     // the loaded page is a whole pass, so it is emitted oldest first
  SourcePosition end_;           // otherwise, the position after it
  bool has_found_items_ = true;  // in this pass, which may have begun before a restart
  bool are_ties_checked_ = false;
  bool uses_tokens_ = false;
  std::size_t unpaged_size_ = 0;  // of a page that seemed full, and beyond which the back end cannot be asked
  std::size_t previous_size_ = 0;
  PageSizes sizes_;
};

}  // namespace

std::unique_ptr<Listing> make_newest_first_listing(Context& context, std::uint32_t page_size, FetchPage fetch) {
  return std::make_unique<NewestFirstListing>(context, page_size, std::move(fetch));
}

}  // namespace sluice::detail
