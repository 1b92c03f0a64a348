// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "core/entry/codec.hpp"

namespace sluice::entry {

// As compress(), but LZ4 searches less. A row block has no repeated template, and the short matches in its numbers save little.
[[nodiscard]] std::optional<std::size_t> compress_blocks(Codec codec, Bytes input, MutableBytes output);

// Decompresses exactly one untrusted zstd frame. Returns the size, or nothing if the frame is invalid or does not fit into `output`.
// Unlike libzstd's single call, it refuses a block that expands beyond 128 KiB, as streaming decoders such as Kafka's Java consumer do.
[[nodiscard]] std::optional<std::size_t> decompress_zstd_blocks(Bytes input, MutableBytes output);

inline constexpr std::size_t kCodecScratchBytes = 2U << 20;
// Returns the thread's reusable buffer, or a temporary one above kCodecScratchBytes.
[[nodiscard]] std::shared_ptr<std::byte[]> codec_scratch(std::size_t size);

}  // namespace sluice::entry
