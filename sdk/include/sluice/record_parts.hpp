// SPDX-License-Identifier: Apache-2.0
// The log truncates the dead letter of a record that is too large for it. A source that acknowledges such a record rejects it in parts
// instead, so that nothing of it is lost.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

// Of a record's key, payload and headers together: the log's limit, less space for the headers of a dead letter.
inline constexpr std::size_t kWholeRecordBytesMax = (std::size_t{8} << 20) - (std::size_t{64} << 10);
inline constexpr std::string_view kRecordPartHeader = "record.part";

struct RecordPart {
  std::string_view payload;  // may end inside a character
  std::string number;        // the value of kRecordPartHeader, such as "1/3"
  std::string reason;
};

// Each part has up to 4 MiB of the payload, so it fits the log if its key and headers have less than 2 MiB.
[[nodiscard]] std::vector<RecordPart> split_into_parts(std::string_view payload, std::string_view reason);

}  // namespace sluice
