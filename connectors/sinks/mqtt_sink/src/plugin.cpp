// SPDX-License-Identifier: Apache-2.0
#include "mqtt_sink.hpp"

SLUICE_PLUGIN("mqtt_sink", SLUICE_SDK_VERSION, sluice::mqtt::MqttSink);
