// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kDebeziumCodes[] = {
    {"debezium.changed_value", CodeKind::kInvalidInput,
     "Debezium's encoding cannot hold a value. Change the setting in the hint and take a snapshot."},
    {"debezium.dropped_table", CodeKind::kInvalidInput,
     "A table is gone, and consumers keep its rows. Run `sluice connector acknowledge`."},
    {"debezium.failover", CodeKind::kInvalidInput,
     "Consumers may have changes that a failover discarded. Take snapshots, then run `sluice connector acknowledge`."},
    {"debezium.heartbeat", CodeKind::kRetry, "The heartbeat's query fails. The capture goes on."},
    {"debezium.no_events", CodeKind::kInvalidInput,
     "A migration or cascade changed rows, for which Debezium has no events. Take a snapshot if a consumer keeps a copy."},
    {"debezium.shared_topic", CodeKind::kInvalidInput,
     "Two tables have the same topic. Rename one, or capture it with another `topic_prefix`."},
    {"debezium.signal", CodeKind::kInvalidInput,
     "A signal is invalid or not supported, and was skipped. Run `sluice connector acknowledge`."},
    {"debezium.skipped_truncate", CodeKind::kInvalidInput,
     "A table was emptied or read again without a truncate event. Consumers may keep old rows."},
};

}  // namespace sluice
