// SPDX-License-Identifier: Apache-2.0
// Whatever the Kafka back end decodes must survive a round trip.
#include <algorithm>

#include "runtime/modules/kafka_backend/store/codec.hpp"
#include "runtime/store/kafka/names.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::store::kafka;
  const sluice::Bytes bytes(reinterpret_cast<const std::byte*>(data), size);
  const std::string_view text = sluice::as_text(bytes);
  if (sluice::RecordView record; decode_metadata(bytes, record))
    SLUICE_ASSERT(std::ranges::equal(encode_metadata(record), bytes), "header");
  if (const auto stored = decode_position(text))
    SLUICE_ASSERT(decode_position(encode_position(*stored)).value().position == stored->position, "position");
  if (const auto source = decode_source(text)) SLUICE_ASSERT(decode_source(encode_source(*source)).value() == *source, "source");
  if (const auto name = from_kafka_name(text.substr(0, 249), ""))
    SLUICE_ASSERT(to_kafka_name(*name, "").value() == text.substr(0, 249), "name");
  return 0;
}
