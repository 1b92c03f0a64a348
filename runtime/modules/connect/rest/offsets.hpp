// SPDX-License-Identifier: Apache-2.0
// A connector's offsets and active topics, in Kafka Connect's terms. The functions block.
#pragma once

#include <utility>
#include <vector>

#include <boost/json/array.hpp>

#include "runtime/modules/connect/rest/connectors.hpp"

namespace sluice::connect {

using PartitionOffsets = std::vector<std::pair<client::PartitionRef, Offset>>;

inline constexpr std::string_view kSinkGroupPrefix = "connect-";

// A deleted connector keeps its offsets.
[[nodiscard]] Result<bool> has_stored_offsets(const Connectors& connectors, const std::string& key);
// Returns nothing for a source whose stored position has no form in Connect.
[[nodiscard]] Result<std::optional<boost::json::array>> read_offsets(const Connectors& connectors, const StoredConnector& connector);
// These two require a stopped connector, and wait until it has stopped. An invalid item changes nothing.
[[nodiscard]] Result<void> alter_offsets(Connectors& connectors, StoredConnector connector, const boost::json::array& offsets,
                                         const std::stop_token& stop);
[[nodiscard]] Result<void> reset_offsets(Connectors& connectors, StoredConnector connector, const std::stop_token& stop);

// The offsets that a new sink takes over from the stored consumer group `connect-NAME`, where it has none of its own.
// Fails while the group has members.
[[nodiscard]] Result<PartitionOffsets> offsets_of_old_group(const Connectors& connectors, const StoredConnector& connector,
                                                            const std::stop_token& stop);
// Makes a source's document start at Submitted::start, if that is set, and a SQL sink's ignore the offsets from before a reset.
[[nodiscard]] Result<void> apply_start(const store::Store& store, StoredConnector& connector);

// Has the topics that the connector has read from or written to.
[[nodiscard]] Result<TopicProgress> topic_progress(const Connectors& connectors, const StoredConnector& connector,
                                                   const std::stop_token& stop);

}  // namespace sluice::connect
