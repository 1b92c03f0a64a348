// SPDX-License-Identifier: Apache-2.0
// The difference between two source states. Byte layout: docs/internals/partition-format.md.
#pragma once

#include <cstddef>
#include <optional>

#include "core/base/bytes.hpp"

namespace sluice::partition {

// Returns a patch that turns `base` into `target`. Unchanged bytes cost about one memcmp.
[[nodiscard]] ByteVector make_patch(Bytes base, Bytes target);

// Returns the size of the patch's target, or nothing if the patch is malformed.
[[nodiscard]] std::optional<std::size_t> patched_size(Bytes patch);

// Returns nothing if the patch is malformed, or was made for a base of another size.
[[nodiscard]] std::optional<ByteVector> apply_patch(Bytes base, Bytes patch);

}  // namespace sluice::partition
