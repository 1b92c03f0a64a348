// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/paging/page.hpp>

namespace sluice::detail {

inline constexpr std::size_t kStoredWindowMax = 1000;

// Holds the cursor value and the identity of every emitted item above `floor`, sorted. It is stored only if it has entries.
struct LookbackWindow {
  using Entry = std::pair<std::int64_t, std::uint64_t>;

  std::optional<std::int64_t> floor = {};
  std::vector<Entry> entries = {};

  [[nodiscard]] bool covers(std::int64_t value) const { return !floor || value > *floor; }
  // Returns false if the item is present, lies below the window, or has no ordered cursor.
  bool add(const Item& item);
  // Raises the floor until at most `capacity` entries remain.
  void shrink_to(std::size_t capacity);
  // Drops the entries below `value`.
  void start_at(std::int64_t value);

  // "<floor>", which may be empty, and then " <value>:<hex identity>" for each entry.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<LookbackWindow> decode(std::string_view text);

  friend bool operator==(const LookbackWindow&, const LookbackWindow&) = default;
};

}  // namespace sluice::detail
