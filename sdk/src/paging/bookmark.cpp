// SPDX-License-Identifier: Apache-2.0
// A listing whose tokens are lasting positions. PagePosition::seen holds the three numbers of each ItemRun.
#include <sluice/paging/bookmark.hpp>

#include <bit>
#include <cstring>
#include <span>
#include <utility>

#include <sluice/json_document.hpp>

#include "listing.hpp"
#include "token_trail.hpp"

namespace sluice {
namespace {

// The SplitMix64 output function.
std::uint64_t split_mix(std::uint64_t value) {
  value += 0x9e3779b97f4a7c15;
  value = (value ^ (value >> 30U)) * 0xbf58476d1ce4e5b9;
  value = (value ^ (value >> 27U)) * 0x94d049bb133111eb;
  return value ^ (value >> 31U);
}

ItemRun repeated_start(std::span<const Item> items, const std::vector<ItemRun>& candidates) {
  for (const ItemRun& candidate : candidates) {
    if (candidate.count > items.size()) continue;
    const ItemRun found = ItemRun::of(items.first(candidate.count));
    if (found.payloads == candidate.payloads && (candidate.keys == 0 || found.keys == candidate.keys)) return found;
  }
  return {};
}

class BookmarkListing final : public detail::Listing {
 public:
  BookmarkListing(const PagingOptions& options, detail::TokenTrail& trail, detail::FetchPage fetch)
      : page_size_(options.page_size), limits_empty_pages_(options.empty_pages.has_value()), trail_(trail), fetch_(std::move(fetch)) {}

  detail::LoadedPage load(detail::SourcePosition& position) override {
    Page page = fetch_({.page_token = position.mark.page_token, .limit = page_size_});
    if (page.caught_up) trail_.forget_requests();
    const bool must_wait = limits_empty_pages_ && trail_.must_wait(page.items.empty() && !page.caught_up);
    if (!page.items.empty()) {
      trail_.note_page(ItemRun::of(page.items).payloads);
      const ItemRun emitted = repeated_start(page.items, detail::to_bookmark(position.mark).repeats);
      position.mark = detail::to_position({position.mark.page_token, {emitted}});
      page.items.erase(page.items.begin(), page.items.begin() + static_cast<std::ptrdiff_t>(emitted.count));
    }
    next_ = {std::move(page.next_token), std::move(page.repeats)};
    const bool stays = next_.token.empty() || detail::to_position(next_) == position.mark;
    const bool is_idle = page.caught_up || must_wait || (page.items.empty() && stays && next_.repeats.empty());
    return {.items = std::move(page.items), .is_idle = is_idle};
  }

  void advance(detail::SourcePosition& position, const Item& item) const override {
    auto& seen = position.mark.seen;
    ItemRun run = seen.empty() ? ItemRun{} : ItemRun{seen[0], seen[1], seen[2]};
    run.add(item);
    seen = {run.count, run.payloads, run.keys};
  }

  void finish_page(detail::SourcePosition& position) const override {
    if (!next_.token.empty()) position.mark = detail::to_position(next_);
  }

 private:
  std::uint32_t page_size_;
  bool limits_empty_pages_;
  detail::TokenTrail& trail_;
  detail::FetchPage fetch_;
  Bookmark next_;  // after the loaded page
};

}  // namespace

std::uint64_t extend_digest(std::uint64_t digest, std::string_view text) {
  static_assert(std::endian::native == std::endian::little);
  digest = split_mix(digest ^ text.size());
  std::uint64_t word = 0;
  for (; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    digest = split_mix(digest ^ word);
  }
  word = 0;
  for (const char c : text) word = (word << 8U) | static_cast<unsigned char>(c);
  return split_mix(digest ^ word);
}

ItemRun ItemRun::of(std::span<const Item> items) {
  ItemRun run;
  for (const Item& item : items) run.add(item);
  return run;
}

void ItemRun::add(const Item& item) {
  ++count;
  payloads = extend_digest(payloads, item.payload);
  keys = extend_digest(keys + (item.tombstone ? 1 : 0), item.key ? std::string_view(*item.key) : "");
}

std::string offsets_to_token(const Offsets& offsets) {
  std::string token = "{";
  for (const auto& [name, offset] : offsets) {
    append_json_string(name, token.append(token.size() > 1 ? "," : ""));
    token.append(":").append(std::to_string(offset));
  }
  return token + '}';
}

Offsets offsets_from_token(std::string_view token) {
  const auto corrupt = [] {
    return FatalError("paging.corrupt_state", "the stored position is not a JSON object of integers",
                      {.hint = "import a valid state, or run `sluice state reset` to read everything again"});
  };
  JsonDocument document;
  JsonValue object;
  try {
    object = document.parse(token.empty() ? "{}" : token);
  } catch (const RecordError&) {
    throw corrupt();
  }
  if (object.kind() != JsonKind::kObject) throw corrupt();
  Offsets offsets;
  for (const JsonValue member : object) {
    const auto offset = member.as_int64();
    if (!offset) throw corrupt();
    offsets.emplace(member.key(), *offset);
  }
  return offsets;
}

namespace detail {

Bookmark to_bookmark(const PagePosition& position) {
  Bookmark bookmark{.token = position.page_token};
  const auto& seen = position.seen;
  for (std::size_t i = 0; i + 2 < seen.size(); i += 3) bookmark.repeats.push_back({seen[i], seen[i + 1], seen[i + 2]});
  return bookmark;
}

PagePosition to_position(const Bookmark& bookmark) {
  PagePosition position{.page_token = bookmark.token};
  for (const ItemRun& run : bookmark.repeats) {
    if (run.count > 0) position.seen.insert(position.seen.end(), {run.count, run.payloads, run.keys});
  }
  return position;
}

std::unique_ptr<Listing> make_bookmark_listing(const PagingOptions& options, TokenTrail& trail, FetchPage fetch) {
  return std::make_unique<BookmarkListing>(options, trail, std::move(fetch));
}

}  // namespace detail
}  // namespace sluice
