// SPDX-License-Identifier: Apache-2.0
#include "core/partition/state_patch.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

namespace sluice::partition {
namespace {

// States repeat their field names, so a shorter anchor would often be found in the wrong entry.
constexpr std::size_t kAnchorBytes = 96;
constexpr std::array<std::size_t, 5> kAnchorEighths{4, 2, 6, 1, 7};
// Searches stop after this many times the base's size. The remaining differences then become larger edits.
constexpr std::size_t kSearchPassesMax = 16;
constexpr std::size_t kCompareBlockBytes = 256;

std::size_t equal_head_bytes(Bytes a, Bytes b) {
  const std::size_t most = std::min(a.size(), b.size());
  std::size_t n = 0;
  while (n + kCompareBlockBytes <= most && std::memcmp(&a[n], &b[n], kCompareBlockBytes) == 0) n += kCompareBlockBytes;
  while (n < most && a[n] == b[n]) ++n;
  return n;
}

std::size_t equal_tail_bytes(Bytes a, Bytes b) {
  const std::size_t most = std::min(a.size(), b.size());
  std::size_t n = 0;
  while (n + kCompareBlockBytes <= most &&
         std::memcmp(a.last(n + kCompareBlockBytes).data(), b.last(n + kCompareBlockBytes).data(), kCompareBlockBytes) == 0) {
    n += kCompareBlockBytes;
  }
  while (n < most && a[a.size() - n - 1] == b[b.size() - n - 1]) ++n;
  return n;
}

// A part of the base, and the part of the target that replaces it.
struct PatchRange {
  Bytes base;
  Bytes target;

  [[nodiscard]] PatchRange trimmed() const {
    const std::size_t head = equal_head_bytes(base, target);
    const std::size_t tail = equal_tail_bytes(base.subspan(head), target.subspan(head));
    return {base.subspan(head, base.size() - head - tail), target.subspan(head, target.size() - head - tail)};
  }
};

// Finds the anchor at `at` of the target in the base. The places that it has if nothing before or after it has moved go first.
std::optional<std::size_t> find_anchor(const PatchRange& range, std::size_t at, std::size_t& search_bytes_left) {
  const std::byte* const anchor = &range.target[at];
  const std::size_t last = range.base.size() - kAnchorBytes;
  const std::size_t from_end = range.target.size() - at;
  for (const std::size_t place : {at, range.base.size() - std::min(from_end, range.base.size())}) {
    if (place <= last && std::memcmp(&range.base[place], anchor, kAnchorBytes) == 0) return place;
  }
  constexpr std::size_t kNearBytes = 512;
  const std::size_t near = std::min(at - std::min(at, kNearBytes), last);
  const Bytes nearby = range.base.subspan(near, std::min(range.base.size() - near, (2 * kNearBytes) + kAnchorBytes));
  for (const Bytes searched : {nearby, range.base}) {
    if (searched.size() > search_bytes_left) break;
    search_bytes_left -= searched.size();
    if (const void* found = ::memmem(searched.data(), searched.size(), anchor, kAnchorBytes))
      return static_cast<std::size_t>(static_cast<const std::byte*>(found) - range.base.data());
  }
  return std::nullopt;
}

// Returns the ranges before and after some bytes that both sides have.
std::optional<std::pair<PatchRange, PatchRange>> split_at_anchor(const PatchRange& range, std::size_t& search_bytes_left) {
  if (range.base.size() < kAnchorBytes || range.target.size() < kAnchorBytes) return std::nullopt;
  for (const std::size_t eighths : kAnchorEighths) {
    const std::size_t at = (range.target.size() - kAnchorBytes) * eighths / 8;
    if (const auto place = find_anchor(range, at, search_bytes_left)) {
      return std::pair(PatchRange{range.base.first(*place), range.target.first(at)},
                       PatchRange{range.base.subspan(*place + kAnchorBytes), range.target.subspan(at + kAnchorBytes)});
    }
  }
  return std::nullopt;
}

// Calls `keep(offset, count)` for bytes of the base and `insert(bytes)` for new ones, in the order of the target. Returns false if the
// patch is malformed.
template <typename Keep, typename Insert>
bool walk_patch(Bytes patch, const Keep& keep, const Insert& insert) {
  ByteReader reader(patch);
  const auto base_size = reader.get<std::uint32_t>();
  if (!base_size) return false;
  std::size_t at = 0;
  while (!reader.finished()) {
    const std::size_t kept = reader.get<std::uint32_t>().value_or(0);
    const std::size_t dropped = reader.get<std::uint32_t>().value_or(0);
    const auto inserted = reader.get_sized();
    if (!inserted || kept + dropped > *base_size - at) return false;
    keep(at, kept);
    insert(*inserted);
    at += kept + dropped;
  }
  keep(at, *base_size - at);
  return true;
}

}  // namespace

ByteVector make_patch(Bytes base, Bytes target) {
  ByteVector patch;
  ByteWriter writer(patch);
  writer.put(narrow<std::uint32_t>(base.size()));
  std::size_t covered = 0;  // of the base
  std::size_t search_bytes_left = kSearchPassesMax * base.size();
  std::vector<PatchRange> pending{{base, target}};  // the leftmost is last
  while (!pending.empty()) {
    const PatchRange range = pending.back().trimmed();
    pending.pop_back();
    if (range.base.empty() && range.target.empty()) continue;
    if (const auto halves = split_at_anchor(range, search_bytes_left)) {
      pending.push_back(halves->second);
      pending.push_back(halves->first);
      continue;
    }
    const auto begin = static_cast<std::size_t>(range.base.data() - base.data());
    writer.put(narrow<std::uint32_t>(begin - covered));
    writer.put(narrow<std::uint32_t>(range.base.size()));
    writer.put_sized(range.target);
    covered = begin + range.base.size();
  }
  return patch;
}

std::optional<std::size_t> patched_size(Bytes patch) {
  std::size_t size = 0;
  if (!walk_patch(patch, [&](std::size_t, std::size_t count) { size += count; }, [&](Bytes bytes) { size += bytes.size(); }))
    return std::nullopt;
  return size;
}

std::optional<ByteVector> apply_patch(Bytes base, Bytes patch) {
  const auto size = patched_size(patch);
  if (!size || load_le<std::uint32_t>(patch.data()) != base.size()) return std::nullopt;
  ByteVector target;
  target.reserve(*size);
  ByteWriter writer(target);
  walk_patch(
      patch, [&](std::size_t offset, std::size_t count) { writer.put_bytes(base.subspan(offset, count)); },
      [&](Bytes bytes) { writer.put_bytes(bytes); });
  return target;
}

}  // namespace sluice::partition
