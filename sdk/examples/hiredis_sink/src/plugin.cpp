// SPDX-License-Identifier: Apache-2.0
#include "hiredis_sink.hpp"

SLUICE_PLUGIN("hiredis_sink", SLUICE_PROJECT_VERSION, HiredisSink);
