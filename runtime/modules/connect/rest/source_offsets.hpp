// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/json/array.hpp>

#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

// Debezium's name of the source, which is the partition of its offset.
[[nodiscard]] std::string debezium_server_name(const Properties& config);

// Turns the stored state of a source's plugin into the partitions and offsets of the original class.
// Returns nothing if the state has no such form.
[[nodiscard]] std::optional<boost::json::array> source_offsets(std::string_view plugin, const Properties& config, std::string_view state);

}  // namespace sluice::connect
