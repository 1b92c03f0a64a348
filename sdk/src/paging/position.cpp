// SPDX-License-Identifier: Apache-2.0
#include "position.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <unordered_set>
#include <utility>

#include "../pure/fnv1a.hpp"

namespace sluice::detail {
namespace {

constexpr std::string_view kPagePrefix = "page:";
constexpr std::string_view kSeenMarker = " seen=";

// A multiset, because a page may hold identical items.
using Fingerprints = std::unordered_multiset<std::uint64_t>;

bool take_one(Fingerprints& from, std::uint64_t value) {
  const auto found = from.find(value);
  if (found == from.end()) return false;
  from.erase(found);
  return true;
}

bool decode_seen(std::string_view text, std::deque<std::uint64_t>& seen) {
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at != end) {
    if (!seen.empty() && *at++ != ',') return false;
    const auto [rest, error] = std::from_chars(at, end, seen.emplace_back(), 16);
    if (error != std::errc{}) return false;
    at = rest;
  }
  return true;
}

}  // namespace

std::uint64_t fingerprint(const Item& item) {
  Fnv1a hash;
  // Each field's length is its delimiter.
  const auto add = [&](std::string_view field) { hash.add(field).mix(field.size()); };
  add(item.cursor ? std::string_view(item.cursor->id()) : "");
  add(item.key ? std::string_view(*item.key) : "");
  add(item.payload);
  return hash.mix(item.tombstone ? 1 : 0).value();
}

std::uint64_t listed_identity(const Item& item) {
  return item.cursor ? fingerprint({.payload = item.cursor->to_string()}) : fingerprint(item);
}

void PagePosition::drop_repeats(std::vector<Item>& items) const {
  if (cursor && cursor->kind() == Cursor::Kind::kOpaque) {
    const auto last = std::find_if(items.begin(), items.end(), [&](const Item& item) { return item.cursor == cursor; });
    if (last != items.end()) items.erase(items.begin(), last + 1);
  }
  Fingerprints emitted(seen.begin(), seen.end());
  const auto is_repeat = [&](const Item& item) {
    if (!item.cursor) return take_one(emitted, fingerprint(item));
    if (!cursor || cursor->kind() == Cursor::Kind::kOpaque) return false;
    if (item.cursor->value() != cursor->value()) return item.cursor->value() < cursor->value();
    // A number is unique, and an imported timestamp may come without fingerprints.
    if (cursor->kind() == Cursor::Kind::kNumber || seen.empty()) return item.cursor == cursor;
    return emitted.contains(fingerprint(item));
  };
  std::vector<Item> fresh;
  for (Item& item : items) {
    if (!is_repeat(item)) fresh.push_back(std::move(item));
  }
  items = std::move(fresh);
}

void PagePosition::retain(const std::vector<Item>& items) {
  Fingerprints listed;
  for (const Item& item : items) listed.insert(fingerprint(item));
  std::erase_if(seen, [&](std::uint64_t value) { return !take_one(listed, value); });
}

void PagePosition::advance(const Item& item) {
  const bool is_timestamp = item.cursor && item.cursor->kind() == Cursor::Kind::kTimestamp;
  if (item.cursor) {
    if (!is_timestamp || !cursor || cursor->value() != item.cursor->value()) seen.clear();
    cursor = item.cursor;
    page_token.clear();
  }
  if (is_timestamp || !item.cursor) seen.push_back(fingerprint(item));
  if (cursor && seen.size() > kSeenItemsMax) seen.pop_front();
}

std::string PagePosition::encode() const {
  std::string out = cursor ? cursor->to_string() : std::string(kPagePrefix) + page_token;
  // decode splits at the last marker, so an id that contains one needs a real one after it.
  if (seen.empty() && out.find(kSeenMarker) == std::string::npos) return out;
  out += kSeenMarker;
  std::array<char, 16> digits{};
  for (const std::uint64_t value : seen) {
    out.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value, 16).ptr);
    out += ',';
  }
  if (!seen.empty()) out.pop_back();
  return out;
}

std::optional<PagePosition> PagePosition::decode(std::string_view state) {
  PagePosition position;
  if (const std::size_t marker = state.rfind(kSeenMarker); marker != std::string_view::npos) {
    if (!decode_seen(state.substr(marker + kSeenMarker.size()), position.seen)) return std::nullopt;
    state = state.substr(0, marker);
  }
  if (state.starts_with(kPagePrefix)) {
    position.page_token = state.substr(kPagePrefix.size());
    return position;
  }
  position.cursor = Cursor::parse(state);
  if (!position.cursor) return std::nullopt;
  return position;
}

}  // namespace sluice::detail
