// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>

#include <sluice/binding_schema.hpp>
#include <sluice/edit_distance.hpp>

namespace sluice::detail {

std::optional<std::string> nearest(std::string_view name, const std::vector<std::string>& candidates) {
  constexpr std::size_t kNameMax = 64;  // longer ones are no typing errors
  if (name.size() > kNameMax) return std::nullopt;
  std::size_t best = std::numeric_limits<std::size_t>::max();
  std::optional<std::string> found;
  for (const std::string& candidate : candidates) {
    const std::size_t distance = edit_distance(name, candidate);
    if (distance < best && distance <= 1 + std::max(name.size(), candidate.size()) / 3) {
      best = distance;
      found = candidate;
    }
  }
  return found;
}

}  // namespace sluice::detail
