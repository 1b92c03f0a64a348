// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "runtime/modules/kafka_backend/store/topics.hpp"

namespace sluice::store::kafka {

// Queues `count` records, which `next` returns in order. A timestamp of 0 means now; the offset is not used.
[[nodiscard]] Result<Producer::Ticket> send_records(Producer& producer, const Route& to, std::size_t count,
                                                    const std::function<client::LogRecord()>& next);

// The records of the offsets [from, next), copied out of librdkafka.
struct Chunk {
  Offset from{};
  Offset next{};
  std::uint64_t bytes = 0;
  std::vector<client::LogRecord> records{};
  std::vector<ByteVector> blocks{};
  std::deque<Headers> headers{};

  // Errors: backend.record_too_large; the chunk then ends just before the message.
  [[nodiscard]] Result<void> add(const Route& route, const rd_kafka_message_t& message);
};

// Requires chunk->from <= request.from <= chunk->next.
[[nodiscard]] client::ReadResult slice(const std::shared_ptr<const Chunk>& chunk, const client::ReadRequest& request);

}  // namespace sluice::store::kafka
