// SPDX-License-Identifier: Apache-2.0
#include "clickhouse_sink.hpp"

SLUICE_PLUGIN("clickhouse_sink", SLUICE_SDK_VERSION, sluice::clickhouse_sink::ClickhouseSink);
