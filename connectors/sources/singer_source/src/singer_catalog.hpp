// SPDX-License-Identifier: Apache-2.0
// Reads a tap's catalog, and writes the selection back into it.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/taps/streams.hpp"

namespace sluice::singer {

// Returns one stream for each entry, in order. A stream's mode is empty if the tap names none.
[[nodiscard]] std::vector<taps::Stream> catalog_streams(JsonValue catalog);
// Chooses the replication method of each stream that sync_modes does not name. Throws FatalError if a selected stream cannot use its
// method.
void choose_methods(JsonValue catalog, std::vector<taps::Stream>& streams);
[[nodiscard]] std::string selected_catalog(JsonValue catalog, const std::vector<taps::Stream>& streams);

}  // namespace sluice::singer
