// SPDX-License-Identifier: Apache-2.0
// What a jq step and its sluice-jq process exchange, in the framing of worker/messages.hpp.
//
// The first request is one line of JSON: {"program", "metadata", "timeout_ms", "memory_bytes"}. Its reply is empty, or the compile error.
// A later request has one line of JSON per record, each after a line of metadata if that was announced.
// The reply has one line of JSON per output.
#pragma once

#include "runtime/transform/worker/messages.hpp"

namespace sluice::transform {

inline constexpr std::size_t kJqOutputBytesMax = 32U << 20;  // per record
inline constexpr int kJqExitTimeout = 10;
inline constexpr int kJqExitMemory = 11;

}  // namespace sluice::transform
