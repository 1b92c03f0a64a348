// SPDX-License-Identifier: Apache-2.0
#include "lookback_window.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "position.hpp"

namespace sluice::detail {
namespace {

void raise_window_floor(LookbackWindow& window, std::int64_t floor) {
  window.floor = floor;
  window.entries.erase(window.entries.begin(), std::ranges::upper_bound(window.entries, floor, {}, &LookbackWindow::Entry::first));
}

// Consumes `separator`, and the number after it.
template <typename Number>
bool take_window_number(std::string_view& rest, std::string_view separator, Number& out, int base) {
  if (!rest.starts_with(separator)) return false;
  const char* const end = rest.data() + rest.size();
  const auto [at, error] = std::from_chars(rest.data() + separator.size(), end, out, base);
  rest = std::string_view(at, end);
  return error == std::errc{};
}

}  // namespace

bool LookbackWindow::add(const Item& item) {
  if (!item.cursor || item.cursor->kind() == Cursor::Kind::kOpaque || !covers(item.cursor->value())) return false;
  const Entry entry{item.cursor->value(), listed_identity(item)};
  const auto at = std::ranges::lower_bound(entries, entry);
  if (at != entries.end() && *at == entry) return false;
  entries.insert(at, entry);
  return true;
}

void LookbackWindow::shrink_to(std::size_t capacity) {
  if (entries.size() > capacity) raise_window_floor(*this, entries[entries.size() - capacity - 1].first);
}

void LookbackWindow::start_at(std::int64_t value) {
  const auto first = std::ranges::lower_bound(entries, value, {}, &Entry::first);
  if (first != entries.begin()) raise_window_floor(*this, std::prev(first)->first);
}

std::string LookbackWindow::encode() const {
  std::string out = floor ? std::to_string(*floor) : std::string();
  std::array<char, 16> digits{};
  for (const auto& [value, identity] : entries) {
    out.append(" ").append(std::to_string(value)).append(":");
    out.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), identity, 16).ptr);
  }
  return out;
}

std::optional<LookbackWindow> LookbackWindow::decode(std::string_view text) {
  LookbackWindow window;
  if (!text.starts_with(' ') && !take_window_number(text, "", window.floor.emplace(), 10)) return std::nullopt;
  while (!text.empty()) {
    auto& [value, identity] = window.entries.emplace_back();
    if (!take_window_number(text, " ", value, 10) || !take_window_number(text, ":", identity, 16)) return std::nullopt;
  }
  if (window.entries.empty() || !std::ranges::is_sorted(window.entries)) return std::nullopt;
  return window;
}

}  // namespace sluice::detail
