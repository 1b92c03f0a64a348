// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/base/result.hpp"
#include "core/client/batch_decoder.hpp"
#include "core/client/client.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::client {

// The records of verified entries from `request.from` on, within the request's limits, as views that the result keeps alive. Any thread.
[[nodiscard]] Result<ReadResult> to_read_result(const ReadRequest& request, node::ReadOutcome outcome, BatchDecoder& decoder);

// Returns the completion of a node's read. It passes `done` a function that calls to_read_result().
[[nodiscard]] Completion<node::ReadOutcome> decode_later(const ReadRequest& request, std::shared_ptr<BatchDecoder> decoder,
                                                         Completion<UndecodedRead> done);

}  // namespace sluice::client
