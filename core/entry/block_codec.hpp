// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "core/entry/codec.hpp"

namespace sluice::entry {

// As compress(), but LZ4 searches less. A row block has no repeated template, and the short matches in its numbers save little.
[[nodiscard]] std::optional<std::size_t> compress_blocks(Codec codec, Bytes input, MutableBytes output);

// Decompresses exactly one untrusted zstd frame. Returns the size, or nothing if the frame is invalid or does not fit into `output`.
[[nodiscard]] std::optional<std::size_t> decompress_zstd(Bytes input, MutableBytes output);

inline constexpr std::size_t kCodecScratchBytes = 2U << 20;
// Returns the thread's reusable buffer, or a temporary one above kCodecScratchBytes. Only pages that are written become resident.
[[nodiscard]] std::shared_ptr<std::byte[]> codec_scratch(std::size_t size);

}  // namespace sluice::entry
