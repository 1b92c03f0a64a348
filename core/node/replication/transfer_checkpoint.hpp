// SPDX-License-Identifier: Apache-2.0
// A checkpoint as the replicas of a group send it to each other. docs/internals/log-format.md, "Transfer checkpoint".
#pragma once

#include <cstddef>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/log/format/checkpoint.hpp"
#include "core/vsr/checkpoint.hpp"

namespace sluice::node {

inline constexpr std::size_t kChunkBytes = 128U << 10;  // of each but the last one

struct TransferCheckpoint {
  vsr::Header last;       // the entry at state.op, which the next one in a log has to follow
  log::Checkpoint state;  // behind it
};

[[nodiscard]] ByteVector encode_transfer(const TransferCheckpoint& checkpoint);
// Untrusted bytes. Errors: log.damaged_checkpoint, log.newer_format.
[[nodiscard]] Result<TransferCheckpoint> decode_transfer(Bytes bytes);
// How replicas call the one with these bytes, which end with its digest.
[[nodiscard]] vsr::Checkpoint name_of(const TransferCheckpoint& checkpoint, Bytes bytes);

}  // namespace sluice::node
