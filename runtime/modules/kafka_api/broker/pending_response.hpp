// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/broker/call.hpp"

namespace sluice::kafka_api {

// A response that several completions fill in, each its own part. It is sent when the last of them releases its shared_ptr. A part must
// hold an error until its completion has run, because the log drops completions when it stops.
template <typename Request>
struct PendingResponse {
  using Send = std::move_only_function<void(Call<Request>, typename Request::Response)>;

  explicit PendingResponse(Call<Request> given, Send sender = {}) : call(std::move(given)), send(std::move(sender)) {}
  PendingResponse(const PendingResponse&) = delete;
  PendingResponse& operator=(const PendingResponse&) = delete;
  ~PendingResponse() { send ? send(std::move(call), std::move(response)) : call.respond(response); }

  Call<Request> call;
  Send send;  // replaces Call::respond
  typename Request::Response response{};
};

}  // namespace sluice::kafka_api
