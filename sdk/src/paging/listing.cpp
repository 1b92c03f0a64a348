// SPDX-License-Identifier: Apache-2.0
#include "listing.hpp"

namespace sluice::detail {
namespace {

constexpr const char* kAscendingHint =
    "make fetch ask for ascending order, or set PagingOptions::newest_first; if items can share a value, use Cursor::timestamp(value, id)";
constexpr const char* kDescendingHint =
    "PagingOptions::newest_first is set, so make fetch ask for descending order of the cursor; if items can share a value, use "
    "Cursor::timestamp(value, id)";

// Whether the back end has items beyond the timestamp `tie`: later ones if `sign` is 1, earlier ones if it is -1. A page that held only
// that timestamp was then full. Returns nothing if the back end ignores the cursor that `fetch_from` sends.
std::optional<bool> has_items_beyond(const Cursor& tie, int sign, const FetchFrom& fetch_from) {
  // fetch may round the time to milliseconds or seconds.
  for (const std::int64_t step : {1, 1'000, 1'000'000}) {
    if (sign > 0 ? tie.value() > INT64_MAX - step : tie.value() < INT64_MIN + step) return false;
    Page page;
    try {
      page = fetch_from(Cursor::timestamp(tie.value() + sign * step, tie.id()));
    } catch (const OutcomeError& error) {
      if (!rejects_position(error)) throw;
      return true;
    }
    if (page.items.empty()) return false;
    const auto is_beyond = [&](const Item& item) {
      return item.cursor && (sign > 0 ? item.cursor->value() > tie.value() : item.cursor->value() < tie.value());
    };
    if (std::ranges::any_of(page.items, is_beyond)) return true;
  }
  return std::nullopt;
}

}  // namespace

bool rejects_position(const OutcomeError& error) {
  const int status = error.outcome().http_status;
  return error.outcome().code == "paging.token_expired" || status == 400 || status == 404 || status == 410 || status == 422;
}

bool has_page_tokens(std::size_t size, const FetchPage& fetch) {
  try {
    return !fetch({.limit = static_cast<std::uint32_t>(size - 1)}).next_token.empty();
  } catch (const OutcomeError& error) {
    if (!rejects_position(error)) throw;
    return false;
  }
}

Fullness fullness_of_ties(PageSizes& sizes, std::size_t size, const Cursor& tie, int sign, const FetchFrom& fetch_from) {
  if (sizes.is_full(size) || has_items_beyond(tie, sign, fetch_from).value_or(sign > 0)) return Fullness::kFull;
  // If the first page has other times too, its size is the cap or lies below it.
  const Page first = fetch_from(std::nullopt);
  sizes.observe(first.items.size());
  if (first.items.size() > size || !first.next_token.empty()) return Fullness::kNotFull;
  const auto has_other_time = [&](const Item& item) { return item.cursor && item.cursor->value() != tie.value(); };
  if (first.items.size() == size && std::ranges::any_of(first.items, has_other_time)) return Fullness::kFull;
  return is_usual_cap(size) ? Fullness::kPossiblyFull : Fullness::kNotFull;
}

bool claims_unique_cursor(const Item& item) {
  return item.cursor && item.cursor->kind() != Cursor::Kind::kTimestamp;
}

void check_cursor_order(const std::vector<Item>& items, const std::optional<Cursor>& stored, bool newest_first) {
  const Item* previous = nullptr;
  for (const Item& item : items) {
    if (!item.cursor) continue;
    const Cursor& cursor = *item.cursor;
    const std::optional<Cursor>& before = previous != nullptr ? previous->cursor : stored;
    if (before && before->kind() != cursor.kind()) {
      throw FatalError("paging.cursor_kind", "the cursors " + before->to_string() + " and " + cursor.to_string() + " differ in kind",
                       {.hint = "use one kind of cursor; after changing it, import a matching state or run `sluice state reset`"});
    }
    if (previous != nullptr && before) {
      const bool is_shared = claims_unique_cursor(item) && cursor == *before && fingerprint(item) != fingerprint(*previous);
      if (is_shared || (newest_first ? cursor.value() > before->value() : cursor.value() < before->value())) {
        throw ConnectorError(kOrderCode, "the back end returned " + cursor.to_string() + " after " + before->to_string(),
                             {.hint = newest_first ? kDescendingHint : kAscendingHint});
      }
    }
    previous = &item;
  }
}

}  // namespace sluice::detail
