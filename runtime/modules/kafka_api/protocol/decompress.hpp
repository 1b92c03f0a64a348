// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/protocol/types.hpp"

namespace sluice::kafka_api {

// Decompresses the records of a batch. `codec` is the number in its attributes: 1 gzip, 2 Snappy, 3 LZ4 or 4 zstd. Memory grows with the
// output, never with a size that the input claims beyond `bytes_max`.
// Errors: kMessageTooLarge, kInvalidRecord, kUnsupportedCompressionType.
[[nodiscard]] Outcome<std::string> decompress(int codec, Bytes input, std::size_t bytes_max);

}  // namespace sluice::kafka_api
