// SPDX-License-Identifier: Apache-2.0
// Compression of a batch's record frames: docs/internals/log-format.md, "Compression". Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"

namespace sluice::entry {

enum class Codec : std::uint8_t { kNone = 1, kLz4 = 2, kZstd = 3 };
[[nodiscard]] constexpr bool is_known(Codec codec) {
  return codec >= Codec::kNone && codec <= Codec::kZstd;
}
[[nodiscard]] std::string_view to_string(Codec codec);

inline constexpr std::size_t kCompressBytesMin = 512;  // smaller batches are stored uncompressed

// Returns the compressed size, or nothing if the result does not fit into `output`. Equal inputs give equal results, which the
// deduplication of retried requests relies on. `codec` is not kNone.
[[nodiscard]] std::optional<std::size_t> compress(Codec codec, Bytes input, MutableBytes output);

// Decompresses untrusted input that must fill `output` exactly. Memory use does not depend on the input. Errors: entry.bad_shape.
[[nodiscard]] Result<void> decompress(Codec codec, Bytes input, MutableBytes output);

}  // namespace sluice::entry
