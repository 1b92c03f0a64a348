// SPDX-License-Identifier: Apache-2.0
#include "influxdb_sink.hpp"

SLUICE_PLUGIN("influxdb_sink", SLUICE_SDK_VERSION, sluice::influxdb_sink::InfluxdbSink);
