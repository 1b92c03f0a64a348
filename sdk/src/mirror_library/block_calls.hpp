// SPDX-License-Identifier: Apache-2.0
// The calls of the Python SDK's BlockRows. `range` has "first", "count" and "offset". Each sends its bytes in the message "block".
#pragma once

#include "channel.hpp"
#include "column_decoder.hpp"

namespace sluice::mirror {

// The template's properties, and the parts of the first record.
[[nodiscard]] std::string describe_block(Channel& channel, JsonValue range, std::string_view block);
// Returns BlockColumns::list, or null if a cell is unusable. Without a decoder, the columns hold the cells' text.
[[nodiscard]] std::string send_block_columns(Channel& channel, JsonValue range, std::string_view block, ColumnDecoder* decoder);

}  // namespace sluice::mirror
