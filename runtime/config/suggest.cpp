// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/suggest.hpp"

#include <algorithm>
#include <limits>

namespace sluice::config {
namespace {

constexpr std::size_t kSuggestionsMax = 3;
// Longer words are not compared: nobody mistypes them, and the cost is quadratic.
constexpr std::size_t kWordBytesMax = 256;

}  // namespace

std::vector<std::string> nearest(std::string_view word, std::span<const std::string> candidates) {
  std::vector<std::string> out;
  if (word.size() > kWordBytesMax) return out;
  std::size_t best = std::max<std::size_t>(1, word.size() / 3);
  for (const std::string& candidate : candidates) {
    const std::size_t distance = edit_distance(word, candidate);
    if (distance > best) continue;
    if (distance < best) out.clear();
    best = distance;
    if (out.size() < kSuggestionsMax && std::ranges::find(out, candidate) == out.end()) out.push_back(candidate);
  }
  return out;
}

std::string did_you_mean(std::string_view word, std::span<const std::string> candidates) {
  const std::vector<std::string> found = nearest(word, candidates);
  std::string out;
  for (std::size_t i = 0; i < found.size(); ++i) {
    out += i == 0 ? "; did you mean `" : i + 1 == found.size() ? "` or `" : "`, `";
    out += found[i];
  }
  return found.empty() ? out : out + "`?";
}

}  // namespace sluice::config
