// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace sluice::file_source {

// Part of the state format: another value is another state version.
inline constexpr std::size_t kFingerprintBytes = 1024;

// An offset in a file, with a hash of the first and the last kFingerprintBytes before it. Appending never changes the hash. A file that
// was truncated and rewritten differs in the head or, if it begins with the same banner, just before the offset.
struct Point {
  std::uint64_t offset = 0;
  std::uint64_t fingerprint = 0;  // 0 at offset 0
  std::uint64_t detail = 0;       // see readers::Position

  friend bool operator==(const Point&, const Point&) = default;
};

// `head` starts at byte 0 and `tail` ends at `offset`. Both have at least min(offset, kFingerprintBytes) bytes.
[[nodiscard]] Point make_point(std::uint64_t offset, std::string_view head, std::string_view tail);

}  // namespace sluice::file_source
