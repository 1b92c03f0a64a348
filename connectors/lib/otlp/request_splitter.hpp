// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "schema.hpp"

namespace sluice::otlp {

// `event` is a JSON object that is valid during the call.
using EventHandler = std::function<void(std::string_view event, std::int64_t time_us)>;

// Calls `handle` for each log record, span or point of a request in Protobuf. An event has everything that RequestBuilder needs to restore
// its item, with its resource, scope and metric. An item without a time gets `now_us`. Throws RecordError, possibly after some calls.
void split_request(const Signal& signal, std::string_view request, std::int64_t now_us, const EventHandler& handle);

}  // namespace sluice::otlp
