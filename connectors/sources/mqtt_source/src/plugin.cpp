// SPDX-License-Identifier: Apache-2.0
#include "mqtt_source.hpp"

SLUICE_PLUGIN("mqtt_source", SLUICE_SDK_VERSION, sluice::mqtt::MqttSource);
