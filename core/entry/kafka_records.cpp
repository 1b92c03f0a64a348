// SPDX-License-Identifier: Apache-2.0
#include "core/entry/kafka_records.hpp"

#include <fmt/format.h>

#include "core/entry/errc.hpp"

namespace sluice::entry {
namespace {

// The fields of a record. After a failure, every read returns zero or nothing.
struct KafkaFields {
  static constexpr std::byte kMoreBit{0x80};

  Bytes rest;
  bool failed = false;
  bool is_canonical = true;

  void set_failed() {
    failed = true;
    rest = {};
  }

  Bytes take(std::int64_t count) {
    if (static_cast<std::uint64_t>(count) > rest.size()) {
      set_failed();
      return {};
    }
    const Bytes out = rest.first(static_cast<std::size_t>(count));
    rest = rest.subspan(out.size());
    return out;
  }

  // A zigzag varint. Most have one or two bytes.
  [[gnu::always_inline]] std::int64_t number() {
    std::uint64_t value = 0;
    if (!rest.empty() && rest[0] < kMoreBit) {
      value = static_cast<std::uint64_t>(rest[0]);
      rest = rest.subspan(1);
    } else if (rest.size() > 1 && rest[1] < kMoreBit && rest[1] != std::byte{0}) {
      value = static_cast<std::uint64_t>(rest[0] & ~kMoreBit) | (static_cast<std::uint64_t>(rest[1]) << 7);
      rest = rest.subspan(2);
    } else {
      value = long_varint();
    }
    return static_cast<std::int64_t>((value >> 1) ^ (0 - (value & 1)));
  }

  std::uint64_t long_varint() {
    std::uint64_t value = 0;
    for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
      const auto byte = static_cast<std::uint64_t>(rest.front());
      rest = rest.subspan(1);
      value |= (byte & 0x7F) << shift;
      if (byte >= 0x80) continue;
      if (byte == 0 || value >> shift != byte) is_canonical = false;
      return value;
    }
    set_failed();
    return 0;
  }

  std::optional<Bytes> nullable() {
    const std::int64_t size = number();
    return size == -1 ? std::nullopt : std::optional(take(size));
  }
};

}  // namespace

Result<void> KafkaRecordReader::next() {
  KafkaFields outer{rest_};
  KafkaFields fields{outer.take(outer.number())};
  rest_ = outer.rest;
  const Bytes attributes = fields.take(1);
  const std::int64_t millis_delta = fields.number();
  const std::int64_t offset_delta = fields.number();
  record_.key = fields.nullable();
  record_.payload = fields.nullable();
  headers_.clear();
  const std::int64_t header_count = fields.number();
  for (std::int64_t i = 0; i < header_count; ++i) {
    const auto name = fields.nullable();
    const auto value = fields.nullable();
    if (!name || fields.failed) {
      fields.set_failed();
      break;
    }
    SLUICE_CHECK(headers_.add({as_text(*name), value.value_or(Bytes()), !value}));
  }
  if (fields.failed || header_count < 0 || !fields.rest.empty() || offset_delta != index_)
    return fail(Errc::kBadRecord, fmt::format("record {} is malformed", index_));
  is_canonical_ = is_canonical_ && outer.is_canonical && fields.is_canonical && attributes.front() == std::byte{0};

  std::int64_t millis = 0;
  std::int64_t micros = 0;
  const bool overflows = __builtin_add_overflow(base_millis_, millis_delta, &millis) || __builtin_mul_overflow(millis, 1000, &micros);
  millis_ = overflows ? std::nullopt : std::optional(millis);
  record_.origin_timestamp = has_timestamp() ? known_origin(micros) : TimestampUs(0);
  record_.headers = headers_.view();
  record_.id = {first_id_.low + index_++, first_id_.high};
  return {};
}

}  // namespace sluice::entry
