# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmosquitto)
sluice_connector(mqtt_sink DEPS sluice_mqtt PACKAGE mqtt)
