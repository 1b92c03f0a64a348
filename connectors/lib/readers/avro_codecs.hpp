// SPDX-License-Identifier: Apache-2.0
// The compression of the blocks in an Avro container file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sluice::readers {

// Applies both before and after decompression.
inline constexpr std::size_t kAvroBlockBytesMax = std::size_t{128} << 20;

// Returns the block's data. Throws std::runtime_error.
using AvroCodec = std::string (*)(std::string_view block);

// Throws std::runtime_error for a codec that is not supported.
[[nodiscard]] AvroCodec find_avro_codec(std::string_view name);

}  // namespace sluice::readers
