// SPDX-License-Identifier: Apache-2.0
// The checkpoints that clickhouse_sink, elasticsearch_sink and mongodb_sink stored up to release 0.2. They are read, and never changed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/context.hpp>
#include <sluice/mirror/table_target.hpp>

namespace sluice::cdc {

// The name under which a partition's checkpoint was stored.
[[nodiscard]] std::string released_checkpoint_id(const Context& context, const Assignment& part);
// Returns nothing for an empty text. Throws ConnectorError if it is corrupt.
[[nodiscard]] std::optional<mirror::Predecessor> read_released_checkpoint(std::string_view text, const Assignment& part);

}  // namespace sluice::cdc
