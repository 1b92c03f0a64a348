// SPDX-License-Identifier: Apache-2.0
// The keys that Debezium's connectors for PostgreSQL, MySQL and MongoDB share.
#pragma once

#include "runtime/modules/connect/translation/connector_class.hpp"

namespace sluice::connect {

// Sets the streams, the formats, the envelope and its options. `container` is "schema" or "database".
void translate_debezium_capture(Job& job, std::string_view container);
// Sets the streams, the envelope, the lists, the heartbeats and the signals of mongodb_source.
void translate_debezium_collections(Job& job);

}  // namespace sluice::connect
