// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/routes/record_digest.hpp"

#include <array>

#include <boost/json.hpp>

#include "core/base/checksum.hpp"

namespace sluice::app {

RecordDigest RecordDigest::of(std::int64_t offset, std::int64_t millis, const RecordView& record) {
  const auto hash = [](const std::optional<Bytes>& bytes) { return bytes ? xxh3_64(*bytes) | 1U : 0; };
  const std::array<std::uint64_t, 3> parts{hash(record.key), hash(record.payload), xxh3_64(record.headers.encoded())};
  std::array<std::byte, sizeof parts> joined{};
  for (std::size_t i = 0; i < parts.size(); ++i) store_le(joined.data() + i * sizeof(std::uint64_t), parts.at(i));
  return {.offset = offset, .millis = millis, .key = parts[0], .content = xxh3_64(joined), .is_tombstone = !record.payload};
}

boost::json::value to_json(const RecordDigest& digest) {
  return boost::json::array{digest.offset, digest.millis, digest.key, digest.content, digest.is_tombstone, digest.source};
}

RecordDigest digest_from_json(const boost::json::value& value) {
  return {value.at(0).to_number<std::int64_t>(),
          value.at(1).to_number<std::int64_t>(),
          value.at(2).to_number<std::uint64_t>(),
          value.at(3).to_number<std::uint64_t>(),
          value.at(4).as_bool(),
          value.at(5).to_number<std::uint32_t>()};
}

}  // namespace sluice::app
