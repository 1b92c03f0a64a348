// SPDX-License-Identifier: Apache-2.0
// Finds items that appear late, behind the cursor. A sweep lists the recently passed range again, and emits what the window lacks.
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "listing.hpp"
#include "lookback_memory.hpp"
#include "token_trail.hpp"

namespace sluice::detail {
namespace {

// Late items must not displace the range that a restarted sweep still has to list.
constexpr std::size_t kWindowMaxInSweep = 10'000;
// A sweep then continues in the next poll, so that slow requests do not add up to the poll's deadline.
constexpr Duration kSweepSlice{1000};

// The newest cursor that the listing has passed. None if only the back end can order it.
std::optional<Cursor> top_cursor(const SourcePosition& position) {
  const std::optional<Cursor>& top = position.pass && position.pass->top.cursor ? position.pass->top.cursor : position.mark.cursor;
  return top && top->kind() != Cursor::Kind::kOpaque ? top : std::nullopt;
}

// It is not stored: the memory keeps a repeated sweep from emitting an item twice.
struct Sweep {
  LookbackMemory::Range range;
  Cursor top;
  std::optional<PageRequest> request;  // none after the last page
  bool newest_first = false;
  std::set<std::pair<std::string, std::string>> pages = {};
  std::uint32_t empty_pages = 0;

  [[nodiscard]] bool covers(std::int64_t value) const { return !range.floor || value > *range.floor; }

  std::vector<Item> take_late(std::vector<Item> items, LookbackMemory& memory) const {
    // The listing finds a late tie of the top itself, unless it asks for (time, id) > cursor.
    const auto at_top = std::ranges::find_if(items, [&](const Item& item) { return item.cursor == top; });
    const auto ties_end = newest_first || at_top == items.end() ? items.begin() : at_top;
    std::vector<Item> late;
    for (auto item = items.begin(); item != items.end(); ++item) {
      // The listing reports a cursor of another kind.
      if (!item->cursor || item->cursor->kind() != top.kind()) continue;
      const bool is_passed = item->cursor->value() < top.value() || (item->cursor->value() == top.value() && item < ties_end);
      if (is_passed && memory.add(*item)) late.push_back(std::move(*item));
    }
    return late;
  }

  // The request after `page`. The listing itself reports a page that repeats.
  std::optional<PageRequest> following(PageRequest sent, const Page& page) {
    std::optional<Cursor> last;
    for (const Item& item : page.items) {
      if (item.cursor) last = item.cursor;
    }
    empty_pages = last ? 0 : empty_pages + 1;
    const bool is_repeat = !pages.emplace(page.next_token, last ? last->to_string() : "").second;
    if (page.caught_up || is_repeat || empty_pages > kEmptyPagesMax) return std::nullopt;
    if (last && (newest_first ? !covers(last->value()) : last == top || last->value() > top.value())) return std::nullopt;
    if (!page.next_token.empty() && (last || page.next_token != sent.page_token)) {
      sent.page_token = page.next_token;
      return sent;
    }
    if (!last || !sent.page_token.empty()) return std::nullopt;
    (newest_first ? sent.before : sent.after) = last;
    return sent;
  }
};

// Sweeps before each round of requests, until the cursor has stood still for the look-back. Its age is measured, as cursors have no unit.
class LookbackListing final : public Listing {
 public:
  LookbackListing(std::unique_ptr<Listing> inner, Context& context, const PagingOptions& options, Duration lookback, LookbackMemory& memory,
                  FetchPage fetch)
      : inner_(std::move(inner)),
        context_(context),
        options_(options),
        lookback_(lookback),
        memory_(memory),
        fetch_(std::move(fetch)),
        sizes_(options.page_size) {}

  LoadedPage load(SourcePosition& position) override {
    const std::optional<Cursor> top = top_cursor(position);
    // What an earlier run has emitted is unknown.
    if (position.window.entries.empty()) position.window.floor = top ? std::optional(top->value()) : std::nullopt;
    if (options_.newest_first && top && !position.pass) memory_.note_caught_up();
    memory_.update(position.window, top);
    if (!sweep_ && top && !position.pass && context_.monotonic_ns() >= due_ns_) start_sweep(position.window, *top);
    if (sweep_) {
      if (std::optional<std::vector<Item>> late = read_late(*sweep_)) return {.items = *std::move(late)};
      memory_.finish_sweep(sweep_->range);
      due_ns_ = time_after_ns(context_.monotonic_ns(), lookback_);
      unswept_ = 0;
      sweep_.reset();
    }
    if (const std::optional<Cursor>& settled = memory_.settled()) position.window.start_at(settled->value());
    LoadedPage page = inner_->load(position);
    sizes_.observe(page.items.size());
    unswept_ += page.items.size();
    for (const Item& item : page.items) memory_.add(item);  // the reader emits all of them before it loads again
    if (!options_.newest_first && (page.is_idle || sizes_.is_short(page.items.size()))) memory_.note_caught_up();
    // A busy source is never idle. Its short pages show that it reads new items, which the window must not lose unswept.
    if (page.is_idle || options_.newest_first || (unswept_ >= kStoredWindowMax / 2 && sizes_.is_short(page.items.size()))) due_ns_ = 0;
    return page;
  }

  void advance(SourcePosition& position, const Item& item) const override {
    if (!sweep_) {
      inner_->advance(position, item);
    } else if (item.cursor && item.cursor->value() == sweep_->top.value()) {
      position.mark.seen.push_back(fingerprint(item));
    }
    if (position.window.add(item)) position.window.shrink_to(sweep_ ? kWindowMaxInSweep : kStoredWindowMax);
  }

  void finish_page(SourcePosition& position) const override {
    if (!sweep_) inner_->finish_page(position);
  }

 private:
  void start_sweep(const LookbackWindow& window, const Cursor& top) {
    const std::optional<LookbackMemory::Range> range = memory_.start_sweep(window, top);
    if (!range) return;
    PageRequest request{.limit = options_.page_size};
    if (range->floor) {
      request.after = top.kind() == Cursor::Kind::kNumber ? Cursor::number(*range->floor) : Cursor::timestamp(*range->floor, top.id());
    }
    sweep_ = Sweep{.range = *range, .top = top, .request = request, .newest_first = options_.newest_first};
  }

  // Returns the late items of the next page that has any, no items after kSweepSlice, or nothing at the end of the sweep.
  std::optional<std::vector<Item>> read_late(Sweep& sweep) {
    const std::uint64_t until_ns = time_after_ns(context_.monotonic_ns(), kSweepSlice);
    while (sweep.request) {
      Page page;
      try {
        page = fetch_(*sweep.request);
      } catch (const OutcomeError& error) {
        if (!is_throttled(error)) sweep_.reset();
        throw;
      }
      sweep.request = sweep.following(*sweep.request, page);
      std::vector<Item> late = sweep.take_late(std::move(page.items), memory_);
      if (!late.empty() || context_.monotonic_ns() >= until_ns) return late;
    }
    return std::nullopt;
  }

  std::unique_ptr<Listing> inner_;
  Context& context_;
  PagingOptions options_;
  Duration lookback_;
  LookbackMemory& memory_;
  FetchPage fetch_;
  std::optional<Sweep> sweep_;  // while it exists, the loaded page holds late items
  std::uint64_t due_ns_ = 0;
  std::size_t unswept_ = 0;  // items since the last sweep
  PageSizes sizes_;
};

}  // namespace

std::unique_ptr<Listing> with_lookback(std::unique_ptr<Listing> inner, Context& context, const PagingOptions& options, Duration lookback,
                                       LookbackMemory& memory, FetchPage fetch) {
  return std::make_unique<LookbackListing>(std::move(inner), context, options, lookback, memory, std::move(fetch));
}

}  // namespace sluice::detail
