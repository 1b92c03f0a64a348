// SPDX-License-Identifier: Apache-2.0
#include "mqtt_source.hpp"

#include "connectors/lib/mqtt/codes.hpp"
#include "connectors/lib/net/codes.hpp"

constexpr sluice::Code kMqttSourceCodes[] = {
    {"mqtt.queue_overflow", sluice::CodeKind::kInvalidInput,
     "The broker may have dropped messages from a full queue. Raise its limit, then run `sluice connector acknowledge`. MQTT does not "
     "report a drop, so the source infers it from a backlog of `broker_queue_size` messages after a reconnect, or from a jump in the "
     "packet IDs. Live traffic above 300 messages per second can cause a false warning."},
    {"mqtt.session_lost", sluice::CodeKind::kInvalidInput,
     "The broker lost the session and its queue. Check its persistence and `session_expiry`."},
};

SLUICE_PLUGIN("mqtt_source", SLUICE_SDK_VERSION, sluice::mqtt::MqttSource);
SLUICE_CODES(kMqttSourceCodes, sluice::kMqttCodes, sluice::kNetCodes);
