// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_fetch.hpp"

namespace sluice::kafka_api {

// Sends the response, with each offset inside a gap replaced by the equivalent one at the gap's edge. Tools compute lag as a difference
// of offsets, and sarama discards an offset beyond the reported end. [any thread]
void respond_without_gaps(const Broker& broker, TopicSetPtr topics, Call<OffsetFetchRequest> call, OffsetFetchResponse response);

}  // namespace sluice::kafka_api
