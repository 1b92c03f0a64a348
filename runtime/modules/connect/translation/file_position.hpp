// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::connect {

// Returns the number of bytes that file_source has read of its newest file, or nothing if `state` is not one of its states.
// The format is version 3 of that plugin's encode_state(). A source of lines stores no CSV columns.
[[nodiscard]] inline std::optional<std::uint64_t> newest_file_position(Bytes state) {
  constexpr std::uint64_t kHasDevice = 2;
  constexpr int kFlagBits = 2;
  constexpr std::size_t kFingerprintAndFamilyBytes = 12;
  kafka_api::Reader in(state);
  const std::uint64_t next_serial = std::byteswap(in.get<std::uint64_t>());
  std::uint64_t inode = 0;  // 0 for a file that was overwritten
  std::uint64_t position = 0;
  for (std::uint32_t files = std::byteswap(in.get<std::uint32_t>()); files > 0 && !in.failed(); --files) {
    const std::uint64_t tag = in.varint();
    if ((tag & kHasDevice) != 0) in.varint();
    inode ^= in.varint();
    const std::uint64_t offset = in.varint();
    in.take(kFingerprintAndFamilyBytes);
    in.varint();
    if (inode != 0 && (tag >> kFlagBits) + 1 == next_serial) position = offset;
  }
  return in.failed() ? std::nullopt : std::optional(position);
}

}  // namespace sluice::connect
