// SPDX-License-Identifier: Apache-2.0
#include "message.hpp"

#include <algorithm>
#include <limits>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice::kafka {
namespace {

constexpr std::size_t kBlockBytes = 64U << 10;

std::optional<std::string_view> copy_nullable(const void* data, std::size_t size, std::string& block) {
  if (data == nullptr) return std::nullopt;
  block.append(static_cast<const char*>(data), size);
  return std::string_view(block).substr(block.size() - size);
}

}  // namespace

Message::Message(const rd_kafka_message_t& from, Position& in, bool metadata_headers, Block& current) : position(&in), offset(from.offset) {
  const std::size_t needed = from.key_len + from.len;
  if (!current || current->capacity() - current->size() < needed) {
    current = std::make_shared<std::string>();
    current->reserve(std::max(needed, kBlockBytes));
  }
  block = current;
  key = copy_nullable(from.key, from.key_len, *block);
  value = copy_nullable(from.payload, from.len, *block);

  const std::int64_t timestamp_ms = rd_kafka_message_timestamp(&from, nullptr);
  if (timestamp_ms > 0 && timestamp_ms <= std::numeric_limits<std::int64_t>::max() / 1000) timestamp_us = timestamp_ms * 1000;

  rd_kafka_headers_t* list = nullptr;
  const rd_kafka_resp_err_t error = rd_kafka_message_headers(&from, &list);
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
    const char* name = nullptr;
    const void* data = nullptr;
    std::size_t size = 0;
    while (rd_kafka_header_get_all(list, headers.size(), &name, &data, &size) == RD_KAFKA_RESP_ERR_NO_ERROR) {
      headers.emplace_back(name, std::string_view(static_cast<const char*>(data), size));
      // Sinks drop a change whose position is not above the last of its generation. Kafka keeps that order only within a partition.
      if (auto& [header, text] = headers.back(); header == cdc::kPositionHeader)
        text.insert(std::min(text.find(' '), text.size()), '@' + in.topic + '/' + std::to_string(in.partition));
    }
  } else if (error != RD_KAFKA_RESP_ERR__NOENT) {
    throw ConnectorError("kafka.failed", "cannot decode the headers at offset " + std::to_string(offset) + " of " + in.topic +
                                             " partition " + std::to_string(in.partition) + ": " + rd_kafka_err2str(error));
  }
  if (metadata_headers) {
    headers.emplace_back("kafka.topic", in.topic);
    headers.emplace_back("kafka.partition", std::to_string(in.partition));
    headers.emplace_back("kafka.offset", std::to_string(offset));
  }
}

std::size_t Message::bytes() const {
  std::size_t total = (key ? key->size() : 0) + (value ? value->size() : 0);
  for (const auto& [name, data] : headers) total += name.size() + data.size();
  return total;
}

}  // namespace sluice::kafka
