// SPDX-License-Identifier: Apache-2.0
#include "mysql_sink.hpp"

SLUICE_PLUGIN("mysql_sink", SLUICE_SDK_VERSION, sluice::mysql_sink::MysqlSink);
