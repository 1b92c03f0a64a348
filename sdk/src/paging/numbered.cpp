// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/numbered.hpp>

#include <algorithm>
#include <optional>
#include <sstream>
#include <string>
#include <unordered_set>
#include <utility>

#include "position.hpp"
#include "token_trail.hpp"

namespace sluice {
namespace {

constexpr std::size_t kAnchorsMax = 16;
constexpr int kUnsorted = 2;
constexpr int kShiftsMax = 8;  // of one page during one call
constexpr const char* kVolatileHint = "give the items a cursor, or leave out the fields that change";

using detail::listed_identity;

std::unordered_set<std::uint64_t> numbered_identities(const std::vector<Item>& items) {
  std::unordered_set<std::uint64_t> identities;
  for (const Item& item : items) identities.insert(listed_identity(item));
  return identities;
}

std::optional<std::uint64_t> first_identity(const std::vector<Item>& items) {
  return items.empty() ? std::nullopt : std::optional(listed_identity(items.front()));
}

// The direction once `items` have followed the value `last`, which becomes their last one.
int direction_after(int direction, std::optional<std::int64_t>& last, const std::vector<Item>& items) {
  for (const Item& item : items) {
    if (!item.cursor) continue;
    const std::int64_t value = item.cursor->value();
    if (last && value != *last) {
      const int step = value > *last ? 1 : -1;
      direction = direction == 0 || direction == step ? step : kUnsorted;
    }
    last = value;
  }
  return direction;
}

// The token: the listing continues after the anchors, which were at the end of the page before `number`.
struct NumberedToken {
  std::int64_t number = 0;
  std::uint64_t rewinds = 0;  // keeps a page that is read again from looking like a cycle of tokens
  int direction = 0;          // 1 if the cursors ascend, -1 if they descend, 0 if that is unknown, or kUnsorted
  std::int64_t last_value = 0;
  std::vector<std::uint64_t> anchors = {};

  static NumberedToken parse(std::string_view text) {
    NumberedToken token;
    std::istringstream in{std::string(text)};
    if (!(in >> token.number) || token.number < 0 || token.number > INT32_MAX) throw PageTokenExpired();
    in >> token.rewinds >> token.direction >> token.last_value >> std::hex;
    for (std::uint64_t anchor = 0; in >> anchor;) token.anchors.push_back(anchor);
    return token;
  }

  [[nodiscard]] std::string to_string() const {
    std::ostringstream out;
    out << number << ' ' << rewinds << ' ' << direction << ' ' << last_value << std::hex;
    for (const std::uint64_t anchor : anchors) out << ' ' << anchor;
    return out.str();
  }

  [[nodiscard]] bool is_anchor(const Item& item) const { return std::ranges::find(anchors, listed_identity(item)) != anchors.end(); }

  // Whether the first `count` items end with anchors in their order: from the start of the page, or with at least half of them.
  // A single match may be an equal item, or one that has moved.
  [[nodiscard]] bool ends_with_anchors(const std::vector<Item>& items, std::size_t count) const {
    auto anchor = anchors.rbegin();
    std::size_t run = 0;
    for (; count > 0 && 2 * run < anchors.size(); --count) {
      const Item& item = items[count - 1];
      if (run > 0 && !item.cursor && !item.problem.empty()) continue;
      anchor = std::find(anchor, anchors.rend(), listed_identity(item));
      if (anchor == anchors.rend()) return false;
      ++anchor;
      ++run;
    }
    return true;
  }

  // The number of items up to the last one that was passed.
  [[nodiscard]] std::size_t count_passed(const std::vector<Item>& items) const {
    std::optional<std::int64_t> last;
    const bool is_sorted = direction != 0 && direction_after(direction, last, items) != kUnsorted;
    const auto is_behind = [&](const Item& item) {
      return item.cursor && (direction > 0 ? item.cursor->value() < last_value : item.cursor->value() > last_value);
    };
    std::size_t count = items.size();
    while (count > 0 && !(is_sorted ? is_behind(items[count - 1]) || is_anchor(items[count - 1]) : ends_with_anchors(items, count)))
      --count;
    return count;
  }

  Page continue_at(std::int64_t next_number, std::vector<Item> items, std::size_t passed = 0) {
    items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(passed));
    std::optional<std::int64_t> last = anchors.empty() ? std::nullopt : std::optional(last_value);
    direction = direction_after(direction, last, items);
    last_value = last.value_or(0);
    for (const Item& item : items) {
      if (item.cursor || item.problem.empty()) anchors.push_back(listed_identity(item));
    }
    if (anchors.size() > kAnchorsMax) anchors.erase(anchors.begin(), anchors.end() - kAnchorsMax);
    if (next_number < number) ++rewinds;
    number = next_number;
    return {.items = std::move(items), .next_token = to_string()};
  }
};

class NumberedPages {
 public:
  NumberedPages(const NumberedPageReader& read, std::int64_t first) : read_(read), first_(first) {}

  [[nodiscard]] Page fetch(NumberedToken token) const {
    std::vector<Item> items = read(token.number);
    bool is_placed = token.anchors.empty();
    for (int shifts = 0; !is_placed; ++shifts) {
      if (shifts == kShiftsMax) {
        throw ConnectorError(detail::kStuckCode, "page " + std::to_string(token.number) + " begins with another item in every response",
                             {.hint = kVolatileHint});
      }
      const std::optional<std::uint64_t> first = first_identity(items);
      if (std::optional<Page> page = find_place(token, std::move(items))) return *std::move(page);
      // An insertion between the two requests may have undone a deletion, and moved an item back to this page.
      items = read(token.number);
      is_placed = first_identity(items) == first;
    }
    return items.empty() ? Page{} : token.continue_at(token.number + 1, std::move(items));
  }

 private:
  // Returns the items after the anchors, or nothing if those are at the end of the previous page. `items` are the token's page.
  [[nodiscard]] std::optional<Page> find_place(NumberedToken token, std::vector<Item> items) const {
    const std::int64_t number = token.number;
    const auto listed = numbered_identities(items);
    if (std::size_t passed = token.count_passed(items); passed > 0) {
      const bool is_certain = items[passed - 1].cursor && token.is_anchor(items[passed - 1]);
      if (!is_certain && is_in_place(token, listed)) passed = 0;
      if (passed == items.size()) check_pages_differ(number, listed);
      return token.continue_at(number + 1, std::move(items), passed);
    }
    if (number <= first_) return start_again(token, std::move(items));
    std::vector<Item> previous = read(number - 1);
    const std::size_t passed = token.count_passed(previous);
    if (passed == 0) return token.continue_at(std::max(number - 2, first_), {});
    // The listing has changed, and may have done so between the two requests. This page is requested again.
    if (passed < previous.size()) return token.continue_at(number, std::move(previous), passed);
    return std::nullopt;
  }

  // A proxy may answer every request with 404 for a while, so the status counts only if it repeats after the first page has answered.
  [[nodiscard]] std::vector<Item> read(std::int64_t number) const {
    for (const bool is_repeat : {false, true}) {
      if (is_repeat) read_(first_);
      try {
        return read_(number);
      } catch (const OutcomeError& error) {
        if (number <= first_ || error.outcome().http_status != 404) throw;
      }
    }
    return {};
  }

  // Whether the previous page still ends with the last anchor, so that nothing has moved to the `listed` page.
  [[nodiscard]] bool is_in_place(const NumberedToken& token, const std::unordered_set<std::uint64_t>& listed) const {
    if (token.number <= first_) return false;
    const std::vector<Item> previous = read(token.number - 1);
    return !previous.empty() && listed_identity(previous.back()) == token.anchors.back() && numbered_identities(previous) != listed;
  }

  void check_pages_differ(std::int64_t number, const std::unordered_set<std::uint64_t>& listed) const {
    if (numbered_identities(read(number + 1)) != listed) return;
    throw ConnectorError(detail::kStuckCode, "the pages " + std::to_string(number) + " and " + std::to_string(number + 1) + " are the same",
                         {.hint = "check that the page number is sent, and return no items after the last page"});
  }

  // No page has an item that was passed, so the listing is read from its start.
  [[nodiscard]] Page start_again(const NumberedToken& token, std::vector<Item> items) const {
    if (items.empty()) return {};
    const auto again = numbered_identities(read(first_));
    if (std::ranges::none_of(items, [&](const Item& item) { return again.contains(listed_identity(item)); })) {
      throw ConnectorError(detail::kStuckCode, "the items of the first page differ in every response, so the next page cannot be found",
                           {.hint = kVolatileHint});
    }
    return NumberedToken{.rewinds = token.rewinds + 1}.continue_at(first_ + 1, std::move(items));
  }

  const NumberedPageReader& read_;
  std::int64_t first_;
};

}  // namespace

Page fetch_numbered(std::string_view page_token, const NumberedPageReader& read, std::int64_t first) {
  return NumberedPages(read, first).fetch(page_token.empty() ? NumberedToken{.number = first} : NumberedToken::parse(page_token));
}

}  // namespace sluice
