// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/types.hpp"

namespace sluice::store::kafka {

// The encodings in docs/internals/kafka-backend.md. No I/O.

// The Kafka header with the record fields that Kafka has no place for.
inline constexpr std::string_view kMetadataHeader = "sluice";
using RecordMetadata = std::array<std::byte, 31>;

[[nodiscard]] RecordMetadata encode_metadata(const RecordView& record);
// Returns false, and leaves `record` unchanged, if the bytes are not Sluice's.
[[nodiscard]] bool decode_metadata(Bytes bytes, RecordView& record);

using Numbers = std::vector<std::uint64_t>;

[[nodiscard]] std::string encode_numbers(const Numbers& numbers);
// An empty text gives `count_min` zeros.
[[nodiscard]] Result<Numbers> decode_numbers(std::string_view text, std::size_t count_min);

struct SinkPosition {
  client::GroupPosition position{};
  std::uint64_t seek_revision = 0;  // of the last seek that the position includes
};

[[nodiscard]] std::string encode_position(const SinkPosition& stored);
[[nodiscard]] Result<SinkPosition> decode_position(std::string_view text);

[[nodiscard]] std::string encode_source(const partition::SourcePosition& source);
// An empty text gives epoch 0 and no state.
[[nodiscard]] Result<partition::SourcePosition> decode_source(std::string_view text);

}  // namespace sluice::store::kafka
