// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/records.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "core/entry/limits.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::size_t kBlockBytesMax = 64U << 10;
constexpr std::int64_t kMicrosPerMilli = 1000;

void add_kafka_header(rd_kafka_headers_t* headers, std::string_view name, Bytes value) {
  rd().header_add(headers, name.data(), std::ssize(name), value.data(), std::ssize(value));
}

std::optional<Bytes> keep_bytes(Chunk& chunk, const void* data, std::size_t size) {
  if (data == nullptr) return std::nullopt;
  if (chunk.blocks.empty() || chunk.blocks.back().capacity() - chunk.blocks.back().size() < size) {
    chunk.blocks.emplace_back().reserve(std::max(size, std::min<std::size_t>(chunk.bytes + 1, kBlockBytesMax)));
  }
  ByteVector& block = chunk.blocks.back();
  const auto* bytes = static_cast<const std::byte*>(data);
  block.insert(block.end(), bytes, bytes + size);
  return Bytes(block).last(size);
}

Result<void> keep_headers(Chunk& chunk, const rd_kafka_message_t& message, RecordView& record) {
  rd_kafka_headers_t* headers = nullptr;
  const auto code = rd().message_headers(&message, &headers);
  if (code == RD_KAFKA_RESP_ERR__NOENT) return {};
  if (code) return fail(sluice::Errc::kDecode, rd().err2str(code));
  const std::size_t count = rd().header_cnt(headers);
  for (std::size_t i = 0; i < count; ++i) {
    const char* name = nullptr;
    const void* data = nullptr;
    std::size_t size = 0;
    rd().header_get_all(headers, i, &name, &data, &size);
    const Bytes value(static_cast<const std::byte*>(data), size);
    if (i + 1 == count && name == kMetadataHeader && decode_metadata(value, record)) break;
    Headers& kept = i == 0 ? chunk.headers.emplace_back() : chunk.headers.back();
    if (!kept.add(name, value)) {
      // Kafka allows names that are empty or not UTF-8.
      std::string escaped = "hex:";
      for (const char c : std::string_view(name)) escaped += fmt::format("{:02x}", static_cast<unsigned char>(c));
      SLUICE_CHECK(kept.add(escaped, value));
    }
    record.headers = kept.view();
  }
  return {};
}

}  // namespace

Result<Producer::Ticket> send_records(Producer& producer, const Route& to, std::size_t count,
                                      const std::function<client::LogRecord()>& next) {
  return producer.send(to.partition, to.compression, count, [&] {
    const client::LogRecord stored = next();
    rd_kafka_headers_t* const headers = rd().headers_new(stored.record.headers.count() + 1);
    for (const HeaderView header : stored.record.headers) add_kafka_header(headers, header.name, header.value);
    add_kafka_header(headers, kMetadataHeader, encode_metadata(stored.record));
    return OutgoingMessage{stored.record.key, stored.record.payload, headers, stored.timestamp.value() / kMicrosPerMilli};
  });
}

Result<void> Chunk::add(const Route& route, const rd_kafka_message_t& message) {
  const Offset offset = route.from_kafka(message.offset);
  if (offset < next) return {};
  next = offset;
  const TimestampUs timestamp(std::clamp<std::int64_t>(rd().message_timestamp(&message, nullptr), 0, INT64_MAX / kMicrosPerMilli) *
                              kMicrosPerMilli);
  RecordView record;
  record.id = {offset.value(), route.ref.group.value()};
  record.origin_timestamp = timestamp;
  Result<void> fits = keep_headers(*this, message, record);
  const std::size_t size = message.key_len + message.len + record.headers.encoded().size();
  if (size > entry::kRecordBytesMax)
    fits = fail(sluice::Errc::kLimit, fmt::format("it has {} bytes, and the limit is {}", size, entry::kRecordBytesMax));
  if (!fits) {
    return fail(Errc::kRecordTooLarge, fmt::format("cannot read offset {} in partition {} of Kafka topic {}: {}", offset,
                                                   route.partition.index, route.partition.topic, fits.error().message()));
  }
  record.key = keep_bytes(*this, message.key, message.key_len);
  record.payload = keep_bytes(*this, message.payload, message.len);
  records.push_back({offset, timestamp, record});
  bytes += size;
  next = offset.next();
  return {};
}

client::ReadResult slice(const std::shared_ptr<const Chunk>& chunk, const client::ReadRequest& request) {
  const auto first = std::ranges::lower_bound(chunk->records, request.from, {}, &client::LogRecord::offset);
  auto last = first;
  for (std::uint64_t bytes = 0; last != chunk->records.end(); ++last) {
    bytes += last->record.key.value_or(Bytes{}).size() + last->record.payload.value_or(Bytes{}).size();
    if (last != first && (bytes > request.bytes_max || last - first >= request.records_max)) break;
  }
  client::ReadResult result{.records = {first, last}, .next = last == chunk->records.end() ? chunk->next : last->offset, .owner = chunk};
  result.gap_offsets = result.next - request.from - result.records.size();
  return result;
}

}  // namespace sluice::store::kafka
