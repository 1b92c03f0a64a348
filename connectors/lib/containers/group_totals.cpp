// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/group_totals.hpp"

#include <algorithm>
#include <cmath>

namespace sluice::containers {
namespace {

constexpr std::uint8_t kGroupPartsMax = 100;
constexpr std::uint8_t kGroupSummandsMin = 3;
// Every row is tried with every group size, so a few columns could match by chance. The first row is tried only once.
constexpr std::size_t kFirstGroupColumnsMin = 3;
constexpr std::size_t kLaterGroupColumnsMin = 8;
constexpr double kGroupSumTolerance = 1e-9;

}  // namespace

GroupTotals::Fit GroupTotals::Heading::add_part(const Values& part) {
  std::size_t compared = 0;
  std::size_t matches = 0;
  std::size_t distinct = 0;
  std::size_t exceeded = 0;
  for (std::size_t i = 0; i < kColumnsMax; ++i) {
    if (values[i] == 0) continue;
    ++compared;
    sums[i] += part[i];
    if (part[i] != 0) ++summands[i];
    const bool is_sum = std::abs(sums[i] - values[i]) <= kGroupSumTolerance * std::abs(values[i]);
    // Columns that repeat a number, as the months of a budget do, are no further evidence.
    if (is_sum && summands[i] >= kGroupSummandsMin) distinct += ++matches == 1 || values[i] != values[i - 1] ? 1 : 0;
    exceeded += !is_sum && std::abs(sums[i]) > std::abs(values[i]) ? 1 : 0;
  }
  if (distinct >= matches_min && matches * 2 > compared) return Fit::kTotal;
  return exceeded * 2 >= compared || ++parts == kGroupPartsMax ? Fit::kExceeded : Fit::kOpen;
}

std::vector<std::uint32_t> GroupTotals::add(std::uint32_t row, std::span<const Number> numbers) {
  const std::size_t matches_min = columns_.empty() ? kFirstGroupColumnsMin : kLaterGroupColumnsMin;
  if (numbers.empty() || (open_.empty() && numbers.size() < matches_min && !columns_.empty())) return {};
  Values values{};
  for (const Number& number : numbers) {
    const auto index = static_cast<std::size_t>(std::ranges::find(columns_, number.column) - columns_.begin());
    if (index == kColumnsMax) continue;
    if (index == columns_.size()) columns_.push_back(number.column);
    values[index] = number.value;
  }
  std::vector<std::uint32_t> totals;
  std::size_t kept = 0;
  for (Heading& heading : open_) {
    const Fit fit = heading.add_part(values);
    if (fit == Fit::kTotal) totals.push_back(heading.row);
    if (fit == Fit::kOpen) open_[kept++] = heading;
  }
  open_.erase(open_.begin() + static_cast<std::ptrdiff_t>(kept), open_.end());
  if (numbers.size() >= matches_min) open_.push_back({row, matches_min, values});
  return totals;
}

}  // namespace sluice::containers
