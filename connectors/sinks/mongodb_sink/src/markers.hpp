// SPDX-License-Identifier: Apache-2.0
// Documents in checkpoint_collection that record how the sink writes a collection or a partition.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "bulk_writer.hpp"

namespace sluice::mongodb_sink {

// Nothing if the marker is missing, or if the user may not read it.
[[nodiscard]] std::optional<Document> find_optional_marker(Client& client, const Settings& settings, const std::string& id);
// Throws ConnectorError if the server refuses. Its hint names the boolean `setting` that needs the marker.
void write_marker(Client& client, const Settings& settings, Action action, const Document& marker, std::string_view setting);
// The reference must outlive the result.
[[nodiscard]] documents::RetryOrder::Store retry_store(std::optional<Client>& client, const Settings& settings);

}  // namespace sluice::mongodb_sink
