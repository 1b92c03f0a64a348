// SPDX-License-Identifier: Apache-2.0
// A listing that is read forwards: after a cursor, by tokens, or both.
#include <algorithm>
#include <string>
#include <utility>

#include "listing.hpp"
#include "token_trail.hpp"

namespace sluice::detail {
namespace {

bool is_at_time(const Item& item, const PagePosition& position) {
  return item.cursor && position.cursor && !claims_unique_cursor(item) && item.cursor->value() == position.cursor->value();
}

class OldestFirstListing final : public Listing {
 public:
  OldestFirstListing(Context& context, std::uint32_t page_size, FetchPage fetch)
      : context_(context), fetch_(std::move(fetch)), request_{.limit = page_size}, trail_(context), sizes_(page_size) {}

  LoadedPage load(SourcePosition& source) override {
    PagePosition& position = source.mark;
    if (!position.cursor) request_.page_token = position.page_token;
    if (request_.page_token.empty()) {
      request_.after = position.cursor;
      trail_.restart();
      previous_first_.reset();
      postponed_.reset();
    }
    std::size_t listed = 0;
    Page page = fetch_in_order(position, listed);
    sizes_.observe(listed);
    const bool is_tied = listed > 0 && is_at_time(page.items.front(), position) && is_at_time(page.items.back(), position);
    if (!position.cursor && listed > 0) position.retain(page.items);
    position.drop_repeats(page.items);
    const bool is_loop = trail_.leads_back(request_.page_token, page);
    if (!is_loop) report_stall(page, listed, position.cursor, is_tied);
    postpone_last_item(page, listed);
    // A token that leads back to this page or an earlier one ends the listing.
    if (is_loop || page.next_token == request_.page_token) page.next_token.clear();
    request_.page_token = page.next_token;
    const bool must_wait = trail_.must_wait(page.items.empty() && !page.next_token.empty() && !page.caught_up);
    // A short page does not prove that the back end has no more. Only a last page without new items does.
    const bool is_idle = page.caught_up || (page.items.empty() && page.next_token.empty()) || must_wait;
    next_token_ = std::move(page.next_token);
    return {.items = std::move(page.items), .is_idle = is_idle};
  }

  void advance(SourcePosition& position, const Item& item) const override { position.mark.advance(item); }

  void finish_page(SourcePosition& position) const override {
    if (!position.mark.cursor && !next_token_.empty()) position.mark = {.page_token = next_token_};
  }

 private:
  // The next request would skip an item that shares the cursor of this page's last item. If that item opens the next page instead,
  // check_cursor_order sees both.
  void postpone_last_item(Page& page, std::size_t listed) {
    postponed_.reset();
    std::vector<Item>& items = page.items;
    const bool may_be_full = listed >= std::min<std::size_t>(request_.limit, kSmallestPageCap) && request_.page_token.empty();
    if (page.caught_up || (!may_be_full && page.next_token.empty())) return;
    if (items.size() < 2 || !claims_unique_cursor(items.back()) || !claims_unique_cursor(items[items.size() - 2])) return;
    postponed_ = std::move(items.back());
    items.pop_back();
  }

  // Sets `listed` to the number of items in the response.
  Page fetch_in_order(PagePosition& position, std::size_t& listed) {
    try {
      Page page = fetch_(request_);
      listed = page.items.size();
      const auto is_postponed = [&](const Item& item) { return fingerprint(item) == fingerprint(*postponed_); };
      if (postponed_ && std::ranges::none_of(page.items, is_postponed)) page.items.insert(page.items.begin(), *postponed_);
      check_cursor_order(page.items, position.cursor, /*newest_first=*/false);
      check_page_order(page.items);
      return page;
    } catch (const PageTokenExpired&) {
      if (!position.cursor && !request_.page_token.empty()) {
        position = {};
        report_expired_token(context_, "give the items a cursor if the back end can filter by id or time");
      }
      request_.page_token.clear();
      throw;
    } catch (const OutcomeError& error) {
      // Back ends report a stale token in many ways, and a stored cursor makes the token dispensable.
      if (!is_throttled(error)) request_.page_token.clear();
      throw;
    }
  }

  // Detects pages that are sorted in themselves but arrive newest first. A retry would hide that the cursor has passed the older pages.
  void check_page_order(const std::vector<Item>& items) {
    if (items.empty()) return;
    const std::optional<Cursor>& last = items.back().cursor;
    if (previous_first_ && last && last->value() < previous_first_->value() && pages_descend(*last)) {
      throw FatalError(kOrderCode,
                       "the page that ends at " + last->to_string() + " follows the page that begins at " + previous_first_->to_string() +
                           ", so older items were skipped",
                       {.hint = "make fetch ask for ascending order, then run `sluice state reset` to read everything again"});
    }
    previous_first_ = items.front().cursor;
  }

  // Numbered pages may have started again instead, at an item that has appeared late. `last` ends the current page.
  bool pages_descend(const Cursor& last) {
    const std::vector<Item> top = fetch_({.after = request_.after, .limit = request_.limit}).items;
    if (top.empty()) return false;
    const std::int64_t start = top.front().cursor ? top.front().cursor->value() : INT64_MAX;
    if (start <= last.value()) return false;
    // The late item may be gone by now.
    const std::vector<Item> again = fetch_(request_).items;
    return again.empty() || again.back().cursor.value_or(last).value() < start;
  }

  // `page` holds the new items among the `listed` ones. `is_tied`: these all have the cursor's time.
  void report_stall(const Page& page, std::size_t listed, const std::optional<Cursor>& cursor, bool is_tied) {
    const bool repeats_token = !page.next_token.empty() && page.next_token == request_.page_token;
    const bool has_no_token = page.next_token.empty() && request_.page_token.empty();
    const bool may_hide = page.items.empty() && sizes_.may_be_full(listed) && !page.caught_up;
    if (!may_hide || !(repeats_token || (cursor && has_no_token))) return trail_.clear_stuck();
    if (cursor && is_tied && has_no_token && !sizes_.is_full(listed)) {
      const auto fetch_after = [&](const std::optional<Cursor>& after) { return fetch_({.after = after, .limit = request_.limit}); };
      const Fullness fullness = fullness_of_ties(sizes_, listed, *cursor, 1, fetch_after);
      if (fullness == Fullness::kNotFull || has_page_tokens(listed, fetch_)) return trail_.clear_stuck();
    }
    trail_.set_stuck(Severity::kWarning,
                     "all " + std::to_string(listed) + " items of a full page were already read, so later items may be unreachable",
                     "check that fetch sends the cursor and the token; if a whole page shares one timestamp, raise page_size or set "
                     "Page::next_token");
  }

  Context& context_;
  FetchPage fetch_;
  PageRequest request_;
  TokenTrail trail_;
  std::string next_token_;                // of the loaded page
  std::optional<Cursor> previous_first_;  // of the previous page of this listing
  std::optional<Item> postponed_;         // the last item of that page, if it was not emitted
  PageSizes sizes_;
};

}  // namespace

std::unique_ptr<Listing> make_oldest_first_listing(Context& context, std::uint32_t page_size, FetchPage fetch) {
  return std::make_unique<OldestFirstListing>(context, page_size, std::move(fetch));
}

}  // namespace sluice::detail
