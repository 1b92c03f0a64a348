// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/entry/codec.hpp"

namespace sluice::entry {

// As compress(), but LZ4 searches less. A row block has no repeated template, and the short matches in its numbers save little.
[[nodiscard]] std::optional<std::size_t> compress_blocks(Codec codec, Bytes input, MutableBytes output);

}  // namespace sluice::entry
