// SPDX-License-Identifier: Apache-2.0
// Kafka Connect's SMTs run in parallel unless they use AvroConverter, or their `output_format` is a Sluice format in place of a converter.
//
// Sluice's own steps all stay on one thread if one of them is jq, python, deduplicate, sample, lookup or route_outbox, or has `computed`.
// So they do with a key format, or a payload format other than auto, json, text or raw.
#pragma once

#include <functional>
#include <memory>

#include "runtime/transform/chain.hpp"

namespace sluice::transform {

// Makes another chain from the same configuration, or returns null.
using ChainCopier = std::function<std::unique_ptr<Chain>()>;

// Returns a chain that shares large batches with up to `helpers` other threads. Its results, their order and the thread that receives them
// are those of `chain`. Returns `chain` itself unless it is stateless.
[[nodiscard]] std::unique_ptr<Chain> in_parallel(std::unique_ptr<Chain> chain, ChainCopier copy, std::size_t helpers);

}  // namespace sluice::transform
