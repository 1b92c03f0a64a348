// SPDX-License-Identifier: Apache-2.0
// The batch form of compare_describe and compare_scan, which serves many tables on one connection. act_on_source and act_on_target
// accept it by themselves. A connector needs this header only to send the statements of several tables together.
#pragma once

#include <exception>
#include <functional>
#include <string>

#include <sluice/connector/action.hpp>
#include <sluice/context.hpp>

namespace sluice::compare {

// Thrown by a request whose next statement is queued. The request starts again after the call of `send_queued`.
struct Postponed : std::exception {};

using Respond = std::function<std::string(const ActionRequest&)>;

[[nodiscard]] bool is_batch(const ActionRequest& request);
// Calls `respond` with each request of the batch. A request that fails, or exceeds the batch's time or size, gets the response null.
[[nodiscard]] std::string respond_to_batch(const Context& context, const ActionRequest& batch, const Respond& respond,
                                           const std::function<void()>& send_queued = {});

}  // namespace sluice::compare
